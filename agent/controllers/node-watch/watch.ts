import { failedWith, ProblemError } from '../../../contract/index.ts'
import type { Cluster, NodeLiveness } from '../../cluster/cluster.ts'
import type { Log } from '../../daemon/log.ts'
import { type Command, system } from '../../state/commands.ts'
import type { State } from '../../state/state.ts'
import { IdleWatch } from './idle.ts'
import { lossesDue } from './losses.ts'

export interface NodeWatchOptions {
  readonly cluster: Cluster
  readonly log: Log
  /** Returns for how many milliseconds a majority of the voters has certainly not renewed the node's leases. */
  readonly sinceRenewed: (node: string) => Promise<number>
  /** A monotonic clock, in milliseconds. */
  readonly clock?: () => number
}

/**
 * On the leader, marks the tasks of unreachable nodes as lost and detects idle GPUs. It acts on heartbeats, which are
 * not replicated, so it is not a `Controller`.
 */
export class NodeWatch {
  readonly #options: Required<NodeWatchOptions>
  readonly #unsubscribe: () => void
  #idle = new IdleWatch()
  #busy = false

  constructor(options: NodeWatchOptions) {
    this.#options = { clock: () => performance.now(), ...options }
    this.#unsubscribe = options.cluster.peers.onLiveness(() => void this.reconcile())
  }

  stop(): void {
    this.#unsubscribe()
  }

  /** Runs on every heartbeat. Never throws. */
  async reconcile(): Promise<void> {
    const { cluster, log } = this.#options
    if (!cluster.status().isLeader) {
      this.#idle = new IdleWatch()
      return
    }
    if (this.#busy) return
    this.#busy = true
    try {
      for (const command of await this.#due()) await this.#propose(command)
    } catch (error) {
      // Leadership was lost, or the log is full: the next heartbeat retries.
      if (!(error instanceof ProblemError)) log.warn({ err: error }, 'checking the nodes failed')
    } finally {
      this.#busy = false
    }
  }

  async #due(): Promise<Command[]> {
    const { cluster, clock } = this.#options
    const state = cluster.state()
    const table = cluster.peers.liveness()
    const losses = await this.#losses(state, table)
    return [...losses, ...this.#idle.look(state, table, clock())]
  }

  /** A lease that looks expired to this leader may have been renewed by another one. */
  async #losses(state: State, table: ReadonlyMap<string, NodeLiveness>): Promise<Command[]> {
    const doubtful = new Set<string>()
    const losses = lossesDue(state, table, (node) => (doubtful.add(node), 0))
    if (!doubtful.size) return losses
    const { sinceRenewed } = this.#options
    const ask = async (node: string) => [node, await sinceRenewed(node)] as const
    const unrenewed = new Map(await Promise.all([...doubtful].map(ask)))
    return lossesDue(state, table, (node) => unrenewed.get(node) ?? 0)
  }

  /** An outdated command must not prevent the others. */
  async #propose(command: Command): Promise<void> {
    try {
      await this.#options.cluster.propose(command, system)
    } catch (error) {
      const late = failedWith(error, 'stale_attempt', 'conflict', 'not_found')
      if (!late) throw error
    }
  }
}
