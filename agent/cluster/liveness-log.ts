import type { Log } from '../daemon/log.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { type CommandOf, system } from '../state/commands.ts'
import { theCluster } from '../state/state.ts'
import { judgement } from '../peers/liveness.ts'
import { type Chore, startChore } from '../cluster-interface/leader-chore.ts'

/** Any leader but the first is recorded only after this long, so that a series of failed elections adds no events. */
const steadyMs = 2_000
/** A new leader assumes that all nodes are alive, and needs this long to detect unreachable ones. */
const hearingMs = judgement.unreachableMs + 2_000
/** A flapping node is recorded as unreachable at most once in this interval. */
const flapMs = 60_000

/** On the leader, writes changes of leadership and node reachability to the log. `clock` returns monotonic ms. */
export function startLivenessLog(cluster: Cluster, log: Log, clock = () => performance.now()): Chore {
  const returnedAt = new Map<string, number>()
  let leaderSince: number | undefined
  return startChore(cluster, log, {
    subscribe: (run) => cluster.peers.onLiveness(run),
    failure: 'failed to record a change in node health',
    expectsRefusals: true,
    reset: () => (leaderSince = undefined),
    async work() {
      leaderSince ??= clock()
      for (const command of unrecordedChanges(clock(), leaderSince)) {
        await cluster.propose(command, system)
        if (command.type === 'node.liveness' && !command.unreachable) returnedAt.set(command.node, clock())
      }
    },
  })

  function unrecordedChanges(now: number, leadsSince: number): CommandOf<'cluster.lead' | 'node.liveness'>[] {
    const state = cluster.state()
    const self = cluster.self.node
    const row = state.cluster.get(theCluster)
    const leads =
      row && row.leader !== self && (!row.leader || now - leadsSince >= steadyMs)
        ? [{ type: 'cluster.lead' as const, node: self }]
        : []
    const table = cluster.peers.liveness()
    const changed = [...state.nodes.values()].flatMap(({ id, unreachable_since, inventory }) => {
      const { liveness, silent_ms } = table.get(id) ?? { liveness: 'unknown', silent_ms: null }
      const known = (unreachable_since ?? null) !== null
      const flaps = now - (returnedAt.get(id) ?? -flapMs) < flapMs
      // A node without an inventory is still joining.
      const fell = !known && liveness === 'unreachable' && inventory !== null && !flaps
      const back = known && liveness === 'ready' && now - leadsSince >= hearingMs
      if (!fell && !back) return []
      return [{ type: 'node.liveness' as const, node: id, unreachable: fell, silent_ms: silent_ms ?? 0 }]
    })
    return [...leads, ...changed]
  }
}
