import type { Cluster } from './cluster.ts'

const toleranceMs = 3600_000

/**
 * Whether a node's clock is over an hour ahead of most other reachable nodes, by the times in their heartbeats. The leader
 * must then expire nothing, because all data looks older than it is.
 * @param now The time on `node`, in ms since 1970.
 * @param isUnknownBehind How to count a node that has not reported its time yet.
 */
export function isClockAhead(
  { peers }: Pick<Cluster, 'peers'>,
  node: string,
  now: number,
  isUnknownBehind = false,
): boolean {
  const others = [...peers.liveness()].filter(([id, one]) => id !== node && one.liveness !== 'unreachable')
  const behind = others.filter(([, { usage }]) =>
    usage ? now - Date.parse(usage.at) > toleranceMs : isUnknownBehind,
  )
  return 2 * behind.length > others.length
}

/** Whether this agent, as the leader, may delete data because of its age at `now` (ms). */
export const mayExpire = (cluster: Pick<Cluster, 'peers' | 'self'>, now = Date.now()): boolean =>
  !isClockAhead(cluster, cluster.self.node, now, true)
