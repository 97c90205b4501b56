import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { Services } from '../../compose/services.ts'
import { Gateway, type GatewayDeps } from '../gateway.ts'
import { GatewayListener } from '../listener.ts'
import { SessionGateway } from '../sessions/gateway.ts'
import { Traffic } from '../worker/traffic.ts'

const ignore = () => undefined

/** Runs the gateway's traffic on the test's thread, which is faster to start and shares its clock. */
export const onThisThread: NonNullable<GatewayDeps['start']> = (port) => void Traffic.start(port)

export const noReplicas = (cluster: Cluster, identify: GatewayDeps['identify'] = ignore) =>
  new Gateway({
    cluster,
    identify,
    lend: () => Promise.reject(new Error('no replica runs here')),
    demand: { begin: () => ignore },
    meter: { begin: () => ({ countsTokens: false, end: ignore }) },
    log: console,
    start: onThisThread,
  })

/** A gateway for tests of the API, where no replica runs. It is closed, so it answers 503 instead of holding requests. */
export function closedGateway(cluster: Cluster, { account }: Services): GatewayListener {
  const gateway = noReplicas(cluster, (token) => account.stillThere(token))
  void gateway.close()
  return new GatewayListener(gateway, noSessions(cluster))
}

/** Returns a gateway that creates session links but rejects every user. */
export function noSessions(cluster: Cluster): SessionGateway {
  const refuse = () => Promise.reject(new Error('no session runs here'))
  return new SessionGateway({
    cluster,
    identify: () => undefined,
    connect: refuse,
    open: refuse,
    seal: async () => 'ticket',
  })
}
