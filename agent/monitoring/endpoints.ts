import { allEndpoints, replicasOf } from '../state/resources/endpoints.ts'
import type { State } from '../state/state.ts'
import { type EndpointTraffic, latencyBounds } from './endpoint-traffic.ts'
import { family, type Family, gauge, samplesOf } from './family.ts'

/** Users choose the number of endpoints, so only the oldest ones are reported. */
const maxEndpoints = 500

const reported = (state: State) =>
  allEndpoints(state)
    .toSorted((a, b) => Date.parse(a.created_at) - Date.parse(b.created_at))
    .slice(0, maxEndpoints)

/** Returns the metrics of the requests that this agent's gateway has handled. */
export function trafficFamilies(
  state: State,
  trafficOf: (endpoint: string) => EndpointTraffic | undefined,
): Family[] {
  const each = <T>(samples: (traffic: EndpointTraffic, endpoint: string) => T[]) =>
    reported(state).flatMap(({ id }) => {
      const traffic = trafficOf(id)
      return traffic ? samples(traffic, id) : []
    })
  return [
    family(
      'counter',
      'submarine_endpoint_requests_total',
      'Number of requests to an endpoint, by status class.',
      each(({ statuses }, endpoint) =>
        [...statuses].map(([digit, value]) => ({ labels: { endpoint, status: `${digit}xx` }, value })),
      ),
    ),
    family(
      'counter',
      'submarine_endpoint_tokens_total',
      'Number of prompt and completion tokens of an endpoint.',
      each(({ tokens }, endpoint) =>
        Object.entries(tokens).map(([type, value]) => ({ labels: { endpoint, type }, value })),
      ),
    ),
    gauge(
      'submarine_endpoint_requests_in_flight',
      'Number of open requests to an endpoint.',
      each(({ inFlight }, endpoint) => [{ labels: { endpoint }, value: inFlight }]),
    ),
    {
      name: 'submarine_endpoint_request_duration_seconds',
      help: 'Time until the last byte of a response, including the wait for a replica.',
      type: 'histogram',
      samples: each(({ latency }, endpoint) =>
        samplesOf({ labels: { endpoint }, ...latency }, latencyBounds),
      ),
    },
  ]
}

export function replicaFamily(state: State): Family {
  const samples = reported(state).flatMap(({ id }) => {
    const replicas = Object.groupBy(replicasOf(state, id), (replica) => replica.state)
    return (['pending', 'starting', 'ready', 'draining', 'suspended', 'failed'] as const).map((each) => ({
      labels: { endpoint: id, state: each },
      value: replicas[each]?.length ?? 0,
    }))
  })
  return gauge('submarine_cluster_endpoint_replicas', 'Number of replicas by state.', samples)
}
