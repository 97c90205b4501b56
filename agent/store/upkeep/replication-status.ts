import pLimit from 'p-limit'
import type { DataAmount, Replication } from '../../../contract/cluster/data.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { replicatedContent, type StoredItem } from '../../state/storage/replicated-content.ts'
import { intactHolders, needsReplicas, targetReplicas } from '../../state/storage/replication.ts'
import type { NodeRow, State } from '../../state/state.ts'
import { uploadsByHolders } from '../../state/storage/storage-totals.ts'
import { holdersOfKey } from '../metadata/archive-indexes.ts'
import {
  archivedByDigest,
  archivedByHolders,
  damagedDigests,
  type InventorySources,
  unarchivedItems,
} from './inventory.ts'
import { discard } from '../peer-io.ts'

/** The items that have the same intact holders. */
type Group = DataAmount & {
  readonly holders: readonly string[]
  /** Functions that yield further examples, from the items that were counted as totals. */
  readonly more: (() => AsyncIterable<StoredItem> | Iterable<StoredItem>)[]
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
    const status = this.#summarize(groups, ({ id }) => responding.has(id))
    const examples = status.unavailable_examples
    for (const { holders, more } of groups)
      for (const read of holders.some((node) => responding.has(node)) ? [] : more)
        for await (const { category, id } of read()) {
          if (examples.length >= mostExamples) return status
          examples.push({ category, id })
        }
    return status
  }

  /** Returns the status by the last inventory that was read, if any, and starts reading the next. */
  latest(): Replication | undefined {
    if (!this.#serially.activeCount) this.#serially(() => this.#count(false)).catch(() => undefined)
    return this.#counted && this.#summarize(this.#counted.groups, (node) => !node.unreachable_since)
  }

  async #count(exact: boolean): Promise<Group[]> {
    const cluster = this.#cluster
    const last = this.#counted
    const began = performance.now()
    const { applied } = cluster.status()
    if (last && (last.applied === applied || (!exact && began < last.reuseUntil))) return last.groups
    const { groups, count } = await groupsOf({ cluster, tracking: this.#tracking })
    const reuseUntil = count < 10_000 ? 0 : began + 20 * (performance.now() - began)
    this.#counted = { groups, applied, reuseUntil }
    return this.#counted.groups
  }

  #summarize(groups: readonly Group[], isReachable: (node: NodeRow) => boolean): Replication {
    const state = this.#cluster.state()
    const target = targetReplicas(state)
    const up = state.nodes.filter(isReachable)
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

/** `count` is the number of items that were read one by one. */
async function groupsOf(sources: InventorySources): Promise<{ groups: Group[]; count: number }> {
  const state = sources.cluster.state()
  const damaged = damagedDigests(sources)
  const groups = new Map<string, Group>()
  let count = 0
  const add = (recorded: readonly string[], sha256: string, items: number, bytes: number) => {
    const key = String(recorded) + (damaged.has(sha256) ? ` ${sha256}` : '')
    const group = groups.get(key) ?? {
      holders: intactHolders(state, { sha256, holders: recorded }),
      examples: [],
      more: [],
      items: 0,
      bytes: 0,
    }
    groups.set(key, group)
    group.items += items
    group.bytes += bytes
    return group
  }
  const addItem = ({ holders, sha256, bytes, category, id }: StoredItem) => {
    const { examples } = add(holders, sha256, 1, bytes)
    if (examples.length < mostExamples) examples.push({ category, id })
    count++
  }
  for (const { holders, items, bytes } of await sources.cluster.archive().totals('replicas'))
    add(holdersOfKey(holders), '', items, bytes).more.push(() => archivedByHolders(sources, holders))
  for (const [holders, { items, bytes }] of uploadsByHolders(state))
    add(holdersOfKey(holders), '', items, bytes).more.push(() => uploadsOn(state, holders))
  for await (const item of unarchivedItems(sources, state, damaged)) {
    // A damaged item moves from its total to a group of its own.
    if (item.source === 'upload') add(item.holders, '', -1, -item.bytes)
    if (needsReplicas(item)) addItem(item)
  }
  for (const sha256 of damaged)
    for await (const item of archivedByDigest(sources, sha256)) {
      if (!needsReplicas(item)) continue
      add(item.holders.toSorted(), '', -1, -item.bytes)
      addItem(item)
    }
  return { groups: [...groups.values()].filter(({ items }) => items > 0), count }
}

function uploadsOn(state: State, holders: string): Iterable<StoredItem> {
  const rows = state.blobs.toSeq().filter((row) => String(row.holders) === holders)
  return replicatedContent.upload.items(state, rows.keys())
}
