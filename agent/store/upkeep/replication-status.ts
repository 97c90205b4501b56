import pLimit from 'p-limit'
import type { DataAmount, Replication } from '../../../contract/cluster/data.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { intactHolders, needsReplicas, targetReplicas } from '../../state/replication.ts'
import type { NodeRow } from '../../state/state.ts'
import { inventory, type InventorySources } from './inventory.ts'
import { discard } from '../peer-io.ts'

/** The items that have the same intact holders. */
type Group = DataAmount & {
  readonly holders: readonly string[]
  readonly examples: Replication['unavailable_examples']
}

const path = '/ping'
const mostExamples = 10

/** Reports how much of the stored data lacks replicas. */
export class ReplicationStatus {
  readonly #cluster: Cluster
  readonly #tracking: InventorySources['tracking']
  readonly #serially = pLimit(1)
  #counted: { groups: Group[]; applied: number; reuseUntil: number } | undefined

  constructor(cluster: Cluster, tracking: InventorySources['tracking']) {
    this.#cluster = cluster
    this.#tracking = tracking
    cluster.peers.serve(path, async (_from, _request, response) => void response.end())
  }

  /**
   * Counts only the nodes that respond now, because heartbeats take seconds to reveal a failure. Unless `exact` is set,
   * an inventory that is slow to read is reused for a while.
   */
  async read({ exact = false } = {}): Promise<Replication> {
    const { self, peers } = this.#cluster
    const groups = await this.#serially(() => this.#count(exact))
    const responding = new Set([self.node])
    const ping = async ({ id, unreachable_since }: NodeRow) => {
      if (id === self.node || unreachable_since) return
      discard(await peers.request(id, { method: 'GET', path, timeoutMs: 2000 }))
      responding.add(id)
    }
    await Promise.allSettled([...this.#cluster.state().nodes.values()].map(ping))
    return this.#summarize(groups, ({ id }) => responding.has(id))
  }

  /** Returns the status by the last inventory that was read, if any, and starts reading the next. */
  latest(): Replication | undefined {
    if (!this.#serially.activeCount) this.#serially(() => this.#count(false)).catch(() => undefined)
    return this.#counted && this.#summarize(this.#counted.groups, (node) => !node.unreachable_since)
  }

  async #count(exact: boolean): Promise<Group[]> {
    const [cluster, last, began] = [this.#cluster, this.#counted, performance.now()]
    const { applied } = cluster.status()
    if (last && (last.applied === applied || (!exact && began < last.reuseUntil))) return last.groups
    const groups = new Map<string, Group>()
    let count = 0
    for await (const item of inventory({ cluster, tracking: this.#tracking })) {
      if (!needsReplicas(item)) continue
      const holders = intactHolders(cluster.state(), item).sort()
      const { items = 0, bytes = 0, examples = [] } = groups.get(String(holders)) ?? {}
      if (examples.length < mostExamples) examples.push({ category: item.category, id: item.id })
      groups.set(String(holders), { holders, examples, items: items + 1, bytes: bytes + item.bytes })
      count++
    }
    const reuseUntil = count < 10_000 ? 0 : began + 20 * (performance.now() - began)
    this.#counted = { groups: [...groups.values()], applied, reuseUntil }
    return this.#counted.groups
  }

  #summarize(groups: readonly Group[], isReachable: (node: NodeRow) => boolean): Replication {
    const state = this.#cluster.state()
    const [target, up] = [targetReplicas(state), state.nodes.filter(isReachable)]
    const sum = (matches: (reachable: string[], holders: readonly string[]) => boolean): DataAmount =>
      groups
        .filter(({ holders }) =>
          matches(
            holders.filter((node) => up.has(node)),
            holders,
          ),
        )
        .reduce((a, b) => ({ items: a.items + b.items, bytes: a.bytes + b.bytes }), { items: 0, bytes: 0 })
    const unavailable = sum(({ length }) => length === 0)
    const under_replicated = sum(({ length }) => length > 0 && length < target)
    return {
      state: unavailable.items ? 'unavailable' : under_replicated.items ? 'under_replicated' : 'replicated',
      target_replicas: target,
      total: sum(() => true),
      under_replicated,
      unavailable,
      unavailable_examples: groups
        .flatMap(({ holders, examples }) => (holders.some((node) => up.has(node)) ? [] : examples))
        .slice(0, mostExamples),
      nodes: [...state.nodes.keys()].map((id) => ({
        id,
        reachable: up.has(id),
        only_replica: sum(
          (reachable, holders) => holders.includes(id) && reachable.every((one) => one === id),
        ),
      })),
    }
  }
}
