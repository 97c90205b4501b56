import type { Cluster } from '../../cluster/cluster.ts'
import type { Services } from '../../compose/services.ts'
import { Gateway } from '../gateway.ts'
import { GatewayListener } from '../listener.ts'
import { SessionGateway } from '../sessions/gateway.ts'

/** A gateway for tests of the API, where no replica runs. It is closed, so it answers 503 instead of holding requests. */
export function closedGateway(cluster: Cluster, { account }: Services): GatewayListener {
  const ignore = () => undefined
  const gateway = new Gateway({
    cluster,
    identify: (token) => account.stillThere(token),
    connect: () => Promise.reject(new Error('no replica runs here')),
    demand: { begin: () => ignore },
    meter: { begin: () => ({ response: ignore, data: ignore, end: ignore }) },
    log: console,
  })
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
