import { failedWith } from '../../../contract/index.ts'
import type { Cluster, NodeLiveness } from '../../cluster-interface/cluster.ts'
import { type Chore, startChore } from '../../cluster-interface/leader-chore.ts'
import type { Log } from '../../daemon/log.ts'
import { system } from '../../state/commands.ts'
import type { LostAttempt } from '../../state/tasks/commands.ts'
import type { State } from '../../state/state.ts'
import { IdleWatch } from './idle.ts'
import { awaitsReplacement, lossesDue } from './losses.ts'

export interface NodeWatchOptions {
  readonly cluster: Cluster
  readonly log: Log
  /** Returns for how many milliseconds a majority of the voters has certainly not renewed the node's leases. */
  readonly sinceRenewed: (node: string) => Promise<number>
  /** A monotonic clock, in milliseconds. */
  readonly clock?: () => number
}

export interface NodeWatch extends Chore {
  /** Returns the attempts that the planner may replace, as of the last check. */
  replaceable(): readonly LostAttempt[]
}

/**
 * On the leader, marks the tasks of unreachable nodes as lost and detects idle GPUs. It acts on heartbeats, which are
 * not replicated, so it is not a `Controller`.
 */
export function startNodeWatch({
  cluster,
  log,
  sinceRenewed,
  clock = () => performance.now(),
}: NodeWatchOptions): NodeWatch {
  let idle = new IdleWatch()
  let replaceable: readonly LostAttempt[] = []
  const chore = startChore(cluster, log, {
    subscribe: (run) => cluster.peers.onLiveness(run),
    failure: 'checking the nodes failed',
    expectsRefusals: true,
    reset() {
      idle = new IdleWatch()
      replaceable = []
    },
    async work() {
      // The table is as new as the state, so it has the heartbeat that came before any resume in the state.
      const state = cluster.state()
      const table = cluster.peers.liveness()
      const losses = await confirmedLosses(state, table, sinceRenewed)
      replaceable = losses.filter((lost) => awaitsReplacement(state, lost))
      const ended = losses.filter((lost) => !awaitsReplacement(state, lost))
      for (const command of [...ended, ...idle.look(state, table, clock())])
        await cluster.propose(command, system).catch((error: unknown) => {
          // An outdated command must not prevent the others.
          if (!failedWith(error, 'stale_attempt', 'conflict', 'not_found')) throw error
        })
    },
  })
  return { ...chore, replaceable: () => replaceable }
}

/** A lease that looks expired to this leader may have been renewed by another one. */
async function confirmedLosses(
  state: State,
  table: ReadonlyMap<string, NodeLiveness>,
  sinceRenewed: NodeWatchOptions['sinceRenewed'],
): Promise<LostAttempt[]> {
  const doubtful = new Set<string>()
  const losses = lossesDue(state, table, (node) => (doubtful.add(node), 0))
  if (!doubtful.size) return losses
  const ask = async (node: string) => [node, await sinceRenewed(node)] as const
  const unrenewed = new Map(await Promise.all([...doubtful].map(ask)))
  return lossesDue(state, table, (node) => unrenewed.get(node) ?? 0)
}
