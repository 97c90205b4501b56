import { DataCategory } from '../../../contract/cluster/data.ts'
import type { StoredItem } from '../../state/storage/replicated-content.ts'
import { intactHolders, needsReplicas, targetReplicas } from '../../state/storage/replication.ts'
import type { State } from '../../state/state.ts'
import { uploadsByHolders } from '../../state/storage/storage-totals.ts'
import { holdersOfKey } from '../metadata/archive-indexes.ts'
import {
  archivedByDigest,
  archivedByHolders,
  damagedDigests,
  type InventorySources,
  unarchivedItems,
} from './inventory.ts'

/**
 * `full` takes no new replicas. `leaving` is about to be powered off. `away` does not respond, but may be back soon.
 * The replicas of `leaving` and `lost` nodes are replaced.
 */
export type Condition = 'ready' | 'full' | 'leaving' | 'away' | 'lost'
export type Conditions = ReadonlyMap<string, Condition>

interface Assessment {
  /** The holders whose replicas stay. */
  readonly staying: readonly string[]
  /** The nodes that can take a new replica. */
  readonly free: readonly string[]
  /** Lower is more urgent. */
  readonly priority: number
}
export type Repair = Assessment & { readonly item: StoredItem }

/** A pass ends after this many repairs, so that newer data gets its turn. */
export const repairsPerPass = 20_000
/** This many repairs start before the plan is complete. They must leave slots free, or they would hold up the plan. */
const earlyRepairs = 4

const mostUrgent = (repairs: Repair[]) =>
  repairs.sort((a, b) => a.priority - b.priority || a.item.bytes - b.item.bytes).slice(0, repairsPerPass)

/** Finds the repairs of one pass, the most urgent first. An archived record is read only when its turn comes. */
export class RepairQueue {
  readonly #sources: InventorySources
  readonly #state: State
  readonly #nodes: Conditions
  readonly #target: number
  readonly #damaged: ReadonlySet<string>
  readonly #failed: ReadonlySet<string>

  /** `failed` has the digests whose last repair failed. They come last. */
  constructor(sources: InventorySources, nodes: Conditions, failed: ReadonlySet<string>) {
    this.#sources = sources
    this.#state = sources.cluster.state()
    this.#nodes = nodes
    this.#target = targetReplicas(this.#state)
    this.#damaged = damagedDigests(sources)
    this.#failed = failed
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Repair> {
    let repairs: Repair[] = []
    let seen = 0
    let started = 0
    for await (const item of this.#singleItems()) {
      const repair = this.#repairOf(item)
      if (repair && repairs.push(repair) >= 2 * repairsPerPass) repairs = mostUrgent(repairs)
      if (++seen % 1000 || !repairs.length || started++ >= earlyRepairs) continue
      repairs = mostUrgent(repairs)
      yield* repairs.splice(0, 1)
    }
    repairs = mostUrgent(repairs)
    const retries: Repair[] = []
    for (const { key, priority } of await this.#archivedGroups()) {
      yield* repairs.splice(0, repairs.findLastIndex((one) => one.priority <= priority) + 1)
      for await (const item of archivedByHolders(this.#sources, key)) {
        const repair = !this.#damaged.has(item.sha256) && this.#repairOf(item)
        if (repair && !this.#failed.has(item.sha256)) yield repair
        else if (repair && retries.length < repairsPerPass) retries.push(repair)
      }
    }
    yield* [...repairs, ...retries]
  }

  async *#singleItems(): AsyncGenerator<StoredItem> {
    const mayLackReplicas = uploadsByHolders(this.#state).some(
      (_, key) => !!this.#assess({ sha256: '', holders: holdersOfKey(key), category: 'code' }),
    )
    yield* unarchivedItems(this.#sources, this.#state, mayLackReplicas ? undefined : this.#damaged)
    for (const sha256 of this.#damaged) yield* archivedByDigest(this.#sources, sha256)
  }

  /** A workload's logs go with its outputs, because each change of holders rewrites its whole record. */
  async #archivedGroups(): Promise<{ key: string; priority: number }[]> {
    return (await this.#sources.cluster.archive().totals('replicas'))
      .flatMap(({ holders: key }) => {
        // Recent logs and code come before the archive, which can take hours.
        const found = this.#assess({ sha256: '', holders: holdersOfKey(key), category: 'usage' })
        return found ? { key, priority: found.priority } : []
      })
      .sort((a, b) => a.priority - b.priority)
  }

  #repairOf(item: StoredItem): Repair | undefined {
    const found = needsReplicas(item) ? this.#assess(item) : undefined
    return found && { ...found, item }
  }

  #assess(item: Pick<StoredItem, 'sha256' | 'holders' | 'category'>): Assessment | undefined {
    const nodes = this.#nodes
    const target = this.#target
    const intact = intactHolders(this.#state, item)
    const that = (...are: Condition[]) => intact.filter((node) => are.includes(nodes.get(node) ?? 'lost'))
    const staying = that('ready', 'full')
    if (staying.length <= target && staying.length + that('away').length >= target) return undefined
    const sources = staying.length + that('leaving').length
    // After a recovery, a node can have files that are recorded under its former ID.
    const isOrphan = item.holders.length > 0 && !item.holders.some((node) => nodes.has(node))
    const free = [...nodes.keys()].filter((node) => nodes.get(node) === 'ready' && !intact.includes(node))
    if ((!sources && !isOrphan) || (!free.length && staying.length < target)) return undefined
    const safety = isOrphan || this.#failed.has(item.sha256) ? 100 : sources + staying.length
    return { staying, free, priority: 100 * safety + DataCategory.options.indexOf(item.category) }
  }
}
