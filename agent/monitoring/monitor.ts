import type { Usage } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { clusterFamilies, dataFamilies } from './cluster.ts'
import type { EndpointTraffic } from './endpoint-traffic.ts'
import { trafficFamilies } from './endpoints.ts'
import { counter, family, histogram } from './family.ts'
import { hostFamilies } from './host.ts'
import { processFamilies, watchLoop } from './process.ts'
import { raftFamilies } from './raft.ts'
import type { Replication } from '../../contract/cluster/data.ts'

export interface MonitorOptions {
  readonly cluster: Cluster
  readonly raftMetrics: () => Record<string, number>
  /** Returns the latest usage measurement of this node. */
  readonly usage: () => Usage | null
  /** Returns this node's certificate in PEM format. */
  readonly certificate: () => string
  /** Returns what this agent's gateway has counted for an endpoint. */
  readonly trafficOf: (endpoint: string) => EndpointTraffic | undefined
  readonly replication?: () => Replication | undefined
  readonly version: string
  /** Wall clock, ms. */
  readonly now?: () => number
}

/** A finished request or stream. */
export interface Answered {
  readonly method: string
  /** The route pattern, not the URL, which contains IDs. */
  readonly route: string
  readonly status: number
  readonly seconds: number
  readonly isStream: boolean
}

/** Receives the planner's metrics. */
export interface PlannerMeter {
  pass(seconds: number): void
  placed(tasks: number): void
  /** Counts a plan that `apply` rejected with this code. */
  refused(code: string): void
}

/** Collects this agent's metrics and returns them for each scrape. */
export type Monitor = ReturnType<typeof createMonitor>

const requestBounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10]
const passBounds = [0.0005, 0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1]

export function createMonitor(options: MonitorOptions) {
  const { cluster, raftMetrics, usage, certificate, version, now = Date.now } = options
  const loop = watchLoop()
  const requests = requestMeter()
  const planner = plannerMeter()
  const log = watchLog(cluster)
  return {
    planner,
    answered: requests.answered,
    families: () => [
      ...processFamilies(version),
      loop.lag.family(),
      ...requests.families(),
      ...raftFamilies({ cluster, metrics: raftMetrics, leaderChanges: log.leaderChanges, certificate }),
      ...hostFamilies(cluster.state(), cluster.self.node, usage()),
      ...trafficFamilies(cluster.state(), options.trafficOf),
      ...planner.families(),
      log.events(),
      ...clusterFamilies(cluster, now()),
      ...(cluster.status().isLeader ? dataFamilies(options.replication?.()) : []),
    ],
    stop: () => {
      loop.stop()
      log.stop()
    },
  }
}

function requestMeter() {
  const durations = histogram(
    'submarine_http_request_duration_seconds',
    'Duration of API requests, by route.',
    requestBounds,
  )
  const streams = counter('submarine_http_streams_total', 'Number of event and log streams that have ended.')
  return {
    answered: ({ method, route, status, seconds, isStream }: Answered) =>
      isStream ? streams.add({ route }) : durations.observe(seconds, { method, route, status }),
    families: () => [durations.family(), streams.family()],
  }
}

function plannerMeter() {
  const passes = histogram(
    'submarine_planner_pass_duration_seconds',
    'Duration of scheduling passes while this agent was the leader.',
    passBounds,
  )
  const refusals = counter(
    'submarine_planner_refusals_total',
    'Number of scheduling plans rejected when applied, by code.',
  )
  let placed = 0
  return {
    pass: (seconds: number) => passes.observe(seconds),
    placed: (tasks: number) => void (placed += tasks),
    refused: (code: string) => refusals.add({ code }),
    families: () => [
      passes.family(),
      family(
        'counter',
        'submarine_planner_placements_total',
        'Number of tasks placed by the scheduler on this agent.',
        placed,
      ),
      refusals.family(),
    ],
  }
}

/** Only the leader counts events, so that a sum over all agents counts each once. */
function watchLog(cluster: Cluster) {
  const events = counter(
    'submarine_events_total',
    'Number of cluster events by code, counted while this agent was the leader.',
  )
  let { leader } = cluster.status()
  let changes = 0
  const unsubscribe = [
    cluster.onApplied((applied) => {
      if (applied.events.length === 0 || !cluster.status().isLeader) return
      for (const { code } of applied.events) events.add({ code })
    }),
    cluster.onStatus((status) => {
      if (status.leader === null || status.leader === leader) return
      leader = status.leader
      changes++
    }),
  ]
  return {
    events: () => events.family(),
    leaderChanges: () => changes,
    stop: () => unsubscribe.forEach((end) => end()),
  }
}
