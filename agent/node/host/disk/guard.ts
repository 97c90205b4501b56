import { setTimeout as delay } from 'node:timers/promises'
import { type Baseline, type DiskUsage, type Levels, type Pool, pools } from './usage.ts'

/** An attempt that may be filling a disk. */
export interface Writer {
  /** Bytes of disk that it requested; 0 if it requested none. */
  readonly requested: number
  readonly owner: string
  /** Its usage, and the free space, when the disk last had enough. */
  baseline(): Baseline | undefined
  measure(signal: AbortSignal): Promise<DiskUsage>
  /** Bytes that its owner's other attempts have left unsaved on this node since the baseline. */
  unsavedBytes?(pools: readonly Pool[]): number
  /** Kills it. `grown`: bytes written since the baseline. `discard`: also delete what it wrote since then. */
  evict(verdict: { readonly grown: number; readonly discard: boolean }): Promise<void>
}

interface Measured {
  readonly writer: Writer
  readonly grown: number
  readonly isMeasured: boolean
  readonly isWithinRequest: boolean
  readonly opaque: boolean
}

/** A writer is stopped when this share of the floor is left. New work is refused long before. */
export const stopShare = 0.5
/** On a disk that something else filled, a task may write this much more. */
const leastGrown = 64 * 1024 ** 2
/** How long the guard waits for slow measurements once the others explain the full disk, and at most, in ms. */
const timeouts = { suspect: 300, most: 30_000 }
/** How long the guard waits for caches to be evicted before it stops a task. */
const reclaimMs = 1000
/** Bytes per millisecond that a fast disk takes. The guard looks before the spare space can be gone at this rate. */
const fastestWrite = 4 * 1024 ** 2

/** Stops the task that fills a disk. While every disk has free space, it only reads the free space. */
export class DiskGuard {
  readonly levels: () => Levels
  readonly #everyMs: number
  readonly #reclaim: (() => Promise<void>) | undefined
  readonly #writers = new Set<Writer>()
  /** Writers that were stopped, and have not ended their watch yet. */
  readonly #evicted = new WeakSet<Writer>()
  #polling = false
  #checking: Promise<unknown> = Promise.resolve()
  #next: Promise<unknown> | undefined
  #share = stopShare
  #grownWhenFull = new WeakMap<Writer, number>()

  /** `everyMs` is the shortest time between two readings. `reclaim` frees caches if a disk is low, and never throws. */
  constructor(levels: () => Levels, everyMs: number, reclaim?: () => Promise<void>) {
    this.#reclaim = reclaim
    this.levels = levels
    this.#everyMs = everyMs
  }

  /** Watches the writer until `signal` aborts. */
  watch(writer: Writer, signal: AbortSignal): void {
    if (signal.aborted) return
    this.#writers.add(writer)
    signal.addEventListener('abort', () => this.#writers.delete(writer), { once: true })
    if (!this.#polling) void this.#poll()
  }

  /** Stops writers until no disk is nearly full or no task is to blame. Never throws. */
  async check(): Promise<void> {
    // Callers who arrive during a check share the next one, which sees what they wrote.
    this.#next ??= this.#checking.then(async () => {
      this.#next = undefined
      while (await this.#evictOne());
    })
    await (this.#checking = this.#next)
  }

  /** Resolves when no check is under way. */
  async idle(): Promise<void> {
    await this.#checking
  }

  /**
   * The last resort when the agent cannot write and has no reserve left: stops one task that may hide its files, or else
   * one whose owner has written enough to have taken the reserve. Returns whether it did.
   */
  async evictAny(): Promise<boolean> {
    const full = this.#fullPools(stopShare)
    const all = full.length ? await this.#measure(full) : []
    const hiding = all.findLast(({ opaque }) => opaque)
    const suspect = hiding ?? worstOf(mayLoseFiles(all, full), leastGrown / 2)
    if (suspect) await this.#evict(suspect, !hiding)
    return suspect !== undefined
  }

  async #poll(): Promise<void> {
    this.#polling = true
    while (this.#writers.size) {
      const began = performance.now()
      await this.check()
      const spare = Math.min(...Object.values(this.levels()).map(({ free, floor }) => free - floor))
      // A disk that something else filled may stay full for long, so measuring gets a tenth of the time at most.
      const rest = Math.min(10_000, 10 * (performance.now() - began))
      const untilLow = Math.min(10 * this.#everyMs, spare / fastestWrite)
      await delay(Math.max(this.#everyMs, untilLow, rest), undefined, { ref: false })
    }
    this.#polling = false
  }

  #fullPools(share: number): Pool[] {
    const levels = this.levels()
    return pools.filter((pool) => levels[pool].free < levels[pool].floor * share)
  }

  async #evictOne(): Promise<boolean> {
    const reclaimed = this.#reclaim?.()
    if (reclaimed && this.#fullPools(this.#share).length)
      await Promise.race([reclaimed, delay(reclaimMs, undefined, { ref: false })])
    if (!this.#fullPools(stopShare).length) {
      this.#share = stopShare
      this.#grownWhenFull = new WeakMap()
    }
    const full = this.#fullPools(this.#share)
    if (!full.length) return false
    const all = await this.#measure(full)
    const isCritical = this.#fullPools(this.#share / 2).length > 0
    const worst = worstOf(isCritical ? mayLoseFiles(all, full) : all, 1)
    const tasksFilledIt = worst !== undefined && this.#explains(all, worst, full)
    const culprit = tasksFilledIt
      ? worst
      : worstOf(
          all.filter((one) => this.#keepsWriting(one)),
          1,
        )
    if (!culprit || !this.#fullPools(this.#share).length) return false
    const discard = tasksFilledIt && (isCritical || hasWrittenMost(all, culprit.writer, full))
    await this.#evict(culprit, discard)
    // Its files stay, so the next task is stopped only when half of the remaining space is gone too.
    if (!discard) this.#share /= 2
    return true
  }

  /** Whether the measured growth is why the disk is full, and not hidden files or something outside the cluster. */
  #explains(all: readonly Measured[], { writer }: Measured, full: readonly Pool[]): boolean {
    const levels = this.levels()
    const grown = totalOf(all) + (writer.unsavedBytes?.(full) ?? 0)
    return full.every((pool) => {
      const { free, floor } = levels[pool]
      const lost = (writer.baseline()?.free[pool] ?? 0) - free
      return grown >= floor - free && grown >= lost * 0.75
    })
  }

  /** Whether it has gone on writing since the disk was found nearly full. */
  #keepsWriting({ writer, grown, isMeasured }: Measured): boolean {
    if (!isMeasured) return false
    const before = this.#grownWhenFull.get(writer) ?? grown
    this.#grownWhenFull.set(writer, before)
    return grown - before >= leastGrown
  }

  async #evict({ writer, grown }: Measured, discard: boolean): Promise<void> {
    if (!this.#writers.has(writer)) return
    this.#evicted.add(writer)
    // A writer that cannot be stopped now, because its engine is down, is judged again later.
    const retry = () => void setTimeout(() => this.#evicted.delete(writer), 10 * this.#everyMs).unref()
    await writer.evict({ grown, discard }).catch(retry)
  }

  /** Growth in the full pools. A writer that cannot be measured in time counts as opaque, with no growth. */
  async #measure(full: readonly Pool[]): Promise<Measured[]> {
    const stop = new AbortController()
    const timers = [setTimeout(() => stop.abort(), timeouts.most)]
    const stopped = new Promise<undefined>((resolve) =>
      stop.signal.addEventListener('abort', () => resolve(undefined)),
    )
    const done: Measured[] = []
    const measure = async (writer: Writer): Promise<Measured> => {
      const usage = await Promise.race([writer.measure(stop.signal).catch(() => undefined), stopped])
      if (!usage) return { writer, grown: 0, isMeasured: false, isWithinRequest: false, opaque: true }
      const baseline = writer.baseline()
      const grown = Math.max(
        0,
        full.reduce((sum, pool) => sum + usage[pool] - (baseline?.[pool] ?? 0), 0),
      )
      const measured = {
        writer,
        grown,
        isMeasured: true,
        isWithinRequest: usage.files + usage.layers <= writer.requested,
        opaque: usage.opaque,
      }
      done.push(measured)
      if (this.#explains(done, measured, full)) timers.push(setTimeout(() => stop.abort(), timeouts.suspect))
      return measured
    }
    const writers = [...this.#writers].filter((writer) => !this.#evicted.has(writer))
    return Promise.all(writers.map(measure)).finally(() => timers.forEach(clearTimeout))
  }
}

const totalOf = (some: readonly Measured[]) => some.reduce((sum, { grown }) => sum + grown, 0)

/** A request must not let a user have the files of a smaller writer deleted, unless that has exceeded its own request. */
const mayLoseFiles = (all: readonly Measured[], full: readonly Pool[]) =>
  all.filter(
    ({ writer, isWithinRequest }) =>
      (writer.requested > 0 && !isWithinRequest) || hasWrittenMost(all, writer, full),
  )

function hasWrittenMost(all: readonly Measured[], writer: Writer, full: readonly Pool[]): boolean {
  const byOwner = Map.groupBy(all, (one) => one.writer.owner)
  const own = totalOf(byOwner.get(writer.owner) ?? []) + (writer.unsavedBytes?.(full) ?? 0)
  return byOwner.values().every((some) => totalOf(some) <= own)
}

/**
 * The largest writer of the owner whose tasks grew most, if that is at least `least` bytes. Splitting the writes over
 * many tasks does not shift the blame. Tasks within their request go last.
 */
function worstOf(all: readonly Measured[], least: number): Measured | undefined {
  const groups = [
    ...Map.groupBy(all, ({ writer, isWithinRequest }) => `${isWithinRequest} ${writer.owner}`).values(),
  ]
  const enough = Math.max(least, ...groups.map((group) => totalOf(group) / 4))
  const isWithin = (group: Measured[]) => Number(group[0]?.isWithinRequest)
  const [worst] = groups
    .filter((group) => totalOf(group) >= enough)
    .toSorted((a, b) => isWithin(a) - isWithin(b) || totalOf(b) - totalOf(a))
  return worst?.toSorted((a, b) => b.grown - a.grown)[0]
}
