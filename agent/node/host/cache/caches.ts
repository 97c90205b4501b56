import path from 'node:path'
import { limits } from '../../../../contract/api/limits.ts'
import type { Log } from '../../../daemon/log.ts'
import { measureDisk } from '../../../store/space.ts'
import type { DiskGuard } from '../disk/guard.ts'
import { CacheRecovery, cachesIn } from './crash-recovery.ts'
import { type CacheTask, comfortableFloors, UserCache } from './user-cache.ts'

export interface CachesOptions {
  /** The directory of the tasks. The caches are on its file system, which the disk guard watches. */
  readonly tasks: string
  readonly diskGuard: Pick<DiskGuard, 'levels' | 'watch'>
  /** Whether a task of the user is placed on this node, even if it has not started yet. */
  readonly hasTasks: (user: string) => boolean
  readonly isDeleted: (user: string) => boolean
  /** The interval between measurements of a cache that is in use, in ms. */
  readonly measureMs: number
  /** The size in bytes above which an unused cache is evicted. The default is a share of the disk. */
  readonly mostBytes?: number
  readonly log?: Log<'warn'>
}

/** Returns the name of a cache. Files of one UID are not writable by another, so each UID has its own. */
export const cacheName = (user: string, uid: number | 'process'): string => `${user}@${uid}`

/** The users' caches on this node. They are not replicated, and any of them may be evicted. */
export class Caches {
  readonly #options: CachesOptions
  readonly #root: string
  readonly #all = new Map<string, UserCache>()
  readonly #recovery: CacheRecovery
  readonly #stop = new AbortController()
  #tidying: Promise<void> | undefined
  #reclaiming: Promise<void> | undefined
  /** Measuring many files is slow, so it gets a twentieth of the time at most. */
  #restUntil = 0

  constructor(options: CachesOptions) {
    this.#options = options
    this.#root = path.join(options.tasks, '.caches')
    this.#recovery = new CacheRecovery(this.#root)
  }

  /** Finds the caches that an earlier agent left. */
  async load(): Promise<void> {
    for (const name of await cachesIn(this.#root)) await this.#of(name).load()
    this.#recovery
      .recover()
      .catch((err: unknown) => this.#options.log?.warn({ err }, 'failed to repair the caches after a crash'))
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await Promise.all([this.#tidying, this.#reclaiming])
    await this.#flush(AbortSignal.timeout(3000), 0)
  }

  /** Returns the host directory of a cache, creating it if needed. `onNotes` gets lines for the task's log. */
  async open(
    name: string,
    signal: AbortSignal,
    onNotes?: (notes: string[]) => Promise<void>,
  ): Promise<string> {
    const cache = this.#of(name)
    const notes = await this.#recovery.beginUse(name)
    await onNotes?.(notes)
    await cache.open(signal)
    return cache.data
  }

  /** The size of all caches, as last measured. */
  get bytes(): number {
    return this.#all.values().reduce((sum, { usage }) => sum + usage.files, 0)
  }

  /** Returns whether a host path is one of the caches. */
  has(directory: string): boolean {
    return directory.startsWith(`${this.#root}/`)
  }

  /** Holds the task responsible for the growth of the cache until `signal` aborts. */
  watch(name: string, task: CacheTask, signal: AbortSignal): void {
    this.#of(name).watch(task, signal)
  }

  /** Measures the caches, and evicts those that are too large or belong to deleted users. Never throws. */
  tidy(): Promise<void> {
    return (this.#tidying ??= this.#tidy()
      .catch(() => undefined)
      .finally(() => (this.#tidying = undefined)))
  }

  /** Evicts caches while the disk is low. Never throws. */
  reclaim(): Promise<void> {
    return (this.#reclaiming ??= this.#reclaim()
      .catch(() => undefined)
      .finally(() => (this.#reclaiming = undefined)))
  }

  #of(name: string): UserCache {
    const owner = name.slice(0, name.lastIndexOf('@'))
    const cache =
      this.#all.get(name) ?? new UserCache(path.join(this.#root, name), owner, this.#options.diskGuard)
    this.#all.set(name, cache)
    return cache
  }

  #isInUse(cache: UserCache): boolean {
    return cache.isWatched || this.#options.hasTasks(cache.owner)
  }

  /** After a failure, a crash costs more of the caches. */
  async #flush(signal: AbortSignal, restMs?: number): Promise<void> {
    const isInUse = () => [...this.#all.values()].some((cache) => this.#isInUse(cache))
    await this.#recovery.flush(isInUse, signal, restMs).catch(() => undefined)
  }

  /** Whether the bytes or the inodes of the disk are below this many floors. */
  #isBelow(floors: number): boolean {
    const { files, inodes } = this.#options.diskGuard.levels()
    return !this.#stop.signal.aborted && [files, inodes].some(({ free, floor }) => free < floors * floor)
  }

  async #tidy(): Promise<void> {
    const { tasks, isDeleted, measureMs, mostBytes } = this.#options
    await this.reclaim()
    await this.#flush(this.#stop.signal)
    const began = Date.now()
    if (began < this.#restUntil) return
    for (const [name, cache] of this.#all) {
      if (cache.isWatched ? began - cache.measuredAt >= measureMs : cache.isStale)
        await cache.refresh(this.#stop.signal)
      if (this.#isInUse(cache)) continue
      if (isDeleted(cache.owner))
        await cache.remove().then(
          () => this.#all.delete(name),
          () => undefined,
        )
      else if (cache.usage.files > (mostBytes ?? measureDisk(tasks).total * limits.cacheDiskShare))
        await cache.empty()
    }
    this.#restUntil = began + Math.min(600_000, 20 * (Date.now() - began))
  }

  async #reclaim(): Promise<void> {
    if (!this.#isBelow(comfortableFloors)) return
    const oldestFirst = [...this.#all.values()].toSorted((a, b) => a.usedAt - b.usedAt)
    for (const cache of oldestFirst) {
      const hasFiles = cache.isStale || cache.usage.files + cache.usage.inodes > 0
      if (hasFiles && !this.#isInUse(cache) && this.#isBelow(comfortableFloors)) await cache.empty()
    }
    for (const cache of oldestFirst) {
      if (!this.#isBelow(1) || !this.#isLargeAndQuiet(cache)) continue
      await cache.measure(this.#stop.signal)
      if (this.#isLargeAndQuiet(cache)) await cache.empty()
    }
  }

  /** A growing cache is left to the disk guard: emptying it would hide the task that is filling the disk. */
  #isLargeAndQuiet({ usage, measuredAt, grewAt }: UserCache): boolean {
    const { diskGuard, measureMs } = this.#options
    const isLarge = Math.max(usage.files, usage.inodes) >= diskGuard.levels().files.floor / 4
    return isLarge && measuredAt - grewAt >= measureMs
  }
}
