import type { Cluster } from '../cluster-interface/cluster.ts'
import { nodeIdOf } from '../state/nodes/rules.ts'
import { theCluster } from '../state/state.ts'

/**
 * Tracks which members belong to the cluster, because certificates stay valid after a removal. IDs are never reused, so
 * an assigned ID that is neither a node nor a Raft member is permanently gone.
 */
export class Roster {
  readonly #cluster: Pick<Cluster, 'state' | 'status'>
  readonly #listeners = new Set<(member: number) => void>()
  readonly #gone = new Set<number>()

  constructor(cluster: Pick<Cluster, 'state' | 'status' | 'onApplied' | 'onStatus'>) {
    this.#cluster = cluster
    cluster.onApplied(({ changed }) => {
      if (changed.has('nodes')) this.#reconcile()
    })
    cluster.onStatus(() => this.#reconcile())
    this.#reconcile()
  }

  /**
   * Whether to accept connections from a member. A removed member is accepted until it leaves the Raft configuration,
   * because that change may need its vote. An unknown ID is accepted, because it may have just joined.
   */
  admits(member: number): boolean {
    const { nodes, cluster } = this.#cluster.state()
    if (nodes.has(nodeIdOf(member)) || member >= (cluster.get(theCluster)?.next_member ?? 0)) return true
    const { voters, learners, leaving } = this.#cluster.status()
    return [...voters, ...learners, ...leaving].includes(member)
  }

  /** Calls the listener once for each removed member. */
  onGone(listener: (member: number) => void): void {
    this.#listeners.add(listener)
    for (const member of this.#gone) listener(member)
  }

  #reconcile(): void {
    const next = this.#cluster.state().cluster.get(theCluster)?.next_member ?? 0
    for (let member = 1; member < next; member++) {
      if (this.#gone.has(member) || this.admits(member)) continue
      this.#gone.add(member)
      for (const listener of this.#listeners) listener(member)
    }
  }
}
