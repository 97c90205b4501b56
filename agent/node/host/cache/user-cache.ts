import { chmod, mkdir, opendir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { ask } from '../tool.ts'
import type { DiskGuard, Writer } from '../disk/guard.ts'
import { type Baseline, baselineOf, type DiskUsage, measureUsage } from '../disk/usage.ts'
import { absent, readJson, removeTree } from '../files.ts'

/** A running attempt that uses a cache. */
export interface CacheTask {
  /** Whether one of its processes has a file in the cache open for writing. */
  isWritingTo(cache: string): Promise<boolean>
  /** Kills it, because the cache grew by `bytes` and filled the disk. */
  stopForCache(bytes: number): Promise<void>
}

/** Above this many floors of free space, caches are not evicted and their size counts as the baseline. */
export const comfortableFloors = 1.5

const nothing: DiskUsage = { files: 0, layers: 0, inodes: 0, opaque: false }

/**
 * One user's cache on this node. Its tasks share it, so the disk guard watches it as a writer of its own and counts its
 * growth once.
 */
export class UserCache {
  readonly owner: string
  /** The directory that tasks see. They cannot replace it, but everything in it is theirs. */
  readonly data: string
  /** The last measurement, and whether a task has ended since. */
  usage = nothing
  isStale = true
  /** When it was last used, last measured and last seen to grow, in ms since the epoch. */
  usedAt = 0
  measuredAt = 0
  grewAt = 0
  readonly #directory: string
  readonly #guard: Pick<DiskGuard, 'levels' | 'watch'>
  readonly #tasks = new Set<CacheTask>()
  #baseline: Baseline | undefined
  #watching: AbortController | undefined
  #emptying: Promise<unknown> | undefined

  constructor(directory: string, owner: string, guard: Pick<DiskGuard, 'levels' | 'watch'>) {
    this.#directory = directory
    this.data = path.join(directory, 'data')
    this.owner = owner
    this.#guard = guard
  }

  get isWatched(): boolean {
    return this.#tasks.size > 0
  }

  /** Reads what an earlier agent knew about it. */
  async load(): Promise<void> {
    this.#baseline = (await readJson(this.#baselineFile).catch(() => undefined)) as Baseline | undefined
    this.usedAt = this.#baseline?.at ?? 0
  }

  /** Creates it if needed, for a task that is about to start. */
  async open(signal: AbortSignal): Promise<void> {
    await this.#emptying
    await mkdir(this.data, { recursive: true, mode: 0o700 })
    // The engine may map UIDs, so the mode grants the access. Only the agent can pass the directories above.
    await chmod(this.data, 0o777)
    if (this.isWatched) return
    if (this.isStale) await this.measure(signal)
    await this.#setBaseline()
  }

  /** Measures it, and takes the result as the baseline if it is in use and the disk has enough free space. */
  async refresh(signal: AbortSignal): Promise<void> {
    await this.measure(signal)
    const levels = Object.values(this.#guard.levels())
    if (this.isWatched && levels.every(({ free, floor }) => free >= comfortableFloors * floor))
      await this.#setBaseline()
  }

  async measure(signal: AbortSignal): Promise<DiskUsage> {
    this.isStale = false
    const footprint = { folders: [], bytes: 0, mounts: [], pids: [] }
    const usage = (await isEmpty(this.data))
      ? nothing
      : await measureUsage(this.data, footprint, { allThreads: false, signal })
    this.measuredAt = Date.now()
    if (usage.files > this.usage.files || usage.inodes > this.usage.inodes) this.grewAt = this.measuredAt
    return (this.usage = usage)
  }

  /** Keeps it under the disk guard until `signal` aborts. */
  watch(task: CacheTask, signal: AbortSignal): void {
    if (signal.aborted) return
    this.#tasks.add(task)
    if (this.#tasks.size === 1) this.#watchAnew()
    signal.addEventListener('abort', () => this.#release(task), { once: true })
  }

  /** Deletes its contents. The directory stays, because a container may have it mounted. */
  async empty(): Promise<void> {
    // Unlike Node's rm, find cannot be redirected by a task that swaps a directory for a symlink meanwhile.
    this.#emptying ??= ask('find', [this.data, '-xdev', '-mindepth', '1', '-delete'], 3_600_000)
      .catch(() => undefined)
      .finally(() => (this.#emptying = undefined))
    await this.#emptying
    this.usage = nothing
    this.isStale = false
    await this.#setBaseline()
  }

  /** Deletes it for good. No task may be using it. */
  async remove(): Promise<void> {
    await this.empty()
    await removeTree(this.#directory)
  }

  get #baselineFile(): string {
    return path.join(this.#directory, 'baseline.json')
  }

  async #setBaseline(): Promise<void> {
    this.usedAt = Date.now()
    this.#baseline = baselineOf(this.usage, this.usedAt, this.#guard.levels())
    await writeFile(this.#baselineFile, JSON.stringify(this.#baseline)).catch(() => undefined)
  }

  #release(task: CacheTask): void {
    this.#tasks.delete(task)
    this.isStale = true
    this.usedAt = Date.now()
    if (!this.isWatched) this.#watching?.abort()
  }

  /** The guard evicts a writer only once, so each watch gets a new one. */
  #watchAnew(): void {
    this.#watching?.abort()
    this.#watching = new AbortController()
    const writer: Writer = {
      requested: 0,
      owner: this.owner,
      baseline: () => this.#baseline,
      measure: (signal) => this.measure(signal),
      evict: ({ grown }) => this.#evict(grown),
    }
    this.#guard.watch(writer, this.#watching.signal)
  }

  /** Stops the newest task that is writing to it, or else the newest task, which loses the least work. */
  async #evict(grown: number): Promise<void> {
    const tasks = [...this.#tasks]
    const writing = await Promise.all(tasks.map((task) => task.isWritingTo(this.data).catch(() => false)))
    const culprit = tasks[writing.lastIndexOf(true)] ?? tasks.at(-1)
    await culprit?.stopForCache(grown)
    await this.empty()
    if (culprit) this.#release(culprit)
    if (this.isWatched) this.#watchAnew()
  }
}

/** Most caches are empty, and this is much cheaper than running du. */
async function isEmpty(directory: string): Promise<boolean> {
  for await (const _ of (await opendir(directory).catch(absent)) ?? []) return false
  return true
}
