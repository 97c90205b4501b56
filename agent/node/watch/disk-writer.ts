import { readdir } from 'node:fs/promises'
import path from 'node:path'
import type { Logger } from 'pino'
import { message } from '../../../contract/messages/cluster.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import type { Caches } from '../host/cache/caches.ts'
import { cacheTarget } from '../host/cache/task-view.ts'
import type { CacheTask } from '../host/cache/user-cache.ts'
import { ask, failureOf } from '../host/tool.ts'
import { removeTree } from '../host/files.ts'
import type { Found, Layer, Runtime } from '../attempt/runtime.ts'
import type { TaskImageBuilder } from '../attempt/context.ts'
import type { AttemptFolder, AttemptFolders } from '../attempt/folders.ts'
import type { AttemptRecord } from '../attempt/records.ts'
import type { DiskGuard, Writer } from '../host/disk/guard.ts'
import { writesBelow } from '../host/disk/open-files.ts'
import { type Baseline, type DiskUsage, measureUsage, type Pool } from '../host/disk/usage.ts'
import { spareFloors } from '../../store/space.ts'
import { personFiles } from '../environment/task-user.ts'
import { isSavedPath } from '../attempt/output-rules.ts'
import type { UnsavedDirectories } from '../attempt/unsaved-directories.ts'
import { hubPin } from '../launch/hub-cache.ts'

/** An attempt's record. `remember` must not fail on a full disk. */
export interface Recorded {
  readonly record: AttemptRecord
  remember(change: Partial<AttemptRecord>): Promise<void>
}

export interface WriterContext {
  readonly runtime: Runtime
  readonly imageBuilder?: TaskImageBuilder | undefined
  readonly folders: AttemptFolders
  readonly diskGuard: Pick<DiskGuard, 'levels' | 'watch'>
  readonly caches: Pick<Caches, 'watch' | 'has'>
  readonly unsaved: Pick<UnsavedDirectories, 'bytesOf' | 'discard'>
  readonly log: Pick<Logger, 'warn'>
}

/** An attempt as the disk guard sees it. It needs no cluster state, so it also works before the agent has started. */
export class AttemptWriter implements Writer, CacheTask {
  readonly requested: number
  readonly owner: string
  readonly #attempt: Recorded
  readonly #found: Found
  readonly #context: WriterContext
  readonly #directory: AttemptFolder

  constructor(attempt: Recorded, found: Found, context: WriterContext) {
    this.requested = attempt.record.diskRequest ?? 0
    this.owner = attempt.record.owner ?? attempt.record.workload
    this.#attempt = attempt
    this.#found = found
    this.#context = context
    this.#directory = context.folders.of(found.task, found.attempt)
  }

  /** Puts the attempt and its cache under the disk guard until `signal` aborts. */
  watch(signal: AbortSignal): void {
    const { cache } = this.#attempt.record
    this.#context.diskGuard.watch(this, signal)
    if (cache) this.#context.caches.watch(cache, this, signal)
  }

  async isWritingTo(cache: string): Promise<boolean> {
    const footprint = await this.#context.runtime.footprint?.(this.#found, AbortSignal.timeout(2000))
    return writesBelow(footprint?.pids ?? [], [cache, cacheTarget(false), cacheTarget(true)])
  }

  async stopForCache(bytes: number): Promise<void> {
    this.#context.log.warn({ task: this.#found.task, bytes }, 'stopping a task whose cache fills the disk')
    await this.#context.runtime.stop(this.#found, 0)
    const text = message('disk.cache_full', { bytes })
    await this.#attempt.remember({ violation: { code: 'disk_exceeded', text } })
  }

  baseline(): Baseline | undefined {
    return this.#attempt.record.diskBaseline
  }

  unsavedBytes(pools: readonly Pool[]): number {
    return pools.reduce((sum, pool) => sum + this.#context.unsaved.bytesOf(this.owner, this.#since, pool), 0)
  }

  /** When the disk last had enough space, in ms since the epoch. */
  get #since(): number {
    return Math.max(this.baseline()?.at ?? 0, Date.parse(this.#found.startedAt ?? '') || 0)
  }

  async measure(signal: AbortSignal): Promise<DiskUsage> {
    const none = { folders: [], bytes: 0, mounts: [], pids: [] }
    const { imageBuilder, runtime } = this.#context
    const all =
      (await (imageBuilder?.footprint(this.#found, signal) ?? runtime.footprint?.(this.#found, signal))) ??
      none
    // The guard measures the cache separately.
    const isCache = (mount: string) =>
      this.#context.caches.has(mount) || mount === `${this.#directory.pins}/${hubPin}`
    const footprint = { ...all, mounts: all.mounts.filter((mount) => !isCache(mount)) }
    // Reading every thread's descriptors is slow, and matters only when a culprit is wanted.
    return measureUsage(this.#directory.root, footprint, { allThreads: !this.hasFreeSpace(1), signal })
  }

  /** Whether every pool has this many times its floor free. */
  hasFreeSpace(floors: number): boolean {
    return Object.values(this.#context.diskGuard.levels()).every(({ free, floor }) => free >= floors * floor)
  }

  async evict({ grown, discard }: { grown: number; discard: boolean }): Promise<void> {
    const { runtime, log } = this.#context
    log.warn({ task: this.#found.task, bytes: grown }, 'stopping a task that fills the disk')
    // A grace period would let it go on writing.
    await runtime.stop(this.#found, 0)
    const deleted = discard ? await this.#discard() : []
    const text = message('sentences', { all: [message('disk.node_full', { bytes: grown }), ...deleted] })
    await this.#attempt.remember({ violation: { code: 'disk_exceeded', text } })
  }

  /** Frees space, the least valuable files first. Returns sentences about the outputs that were deleted. */
  async #discard(): Promise<Message[]> {
    const { runtime, unsaved } = this.#context
    const { code, own, output } = this.#directory
    const layer = await runtime.layerOf?.(this.#found).catch(() => undefined)
    await this.#deleteTemporary(layer)
    const sentences: Message[] = !layer && runtime.layerOf ? [message('disk.deleted_layer')] : []
    const places = [code, output, personFiles(own).home, ...(layer ? [layer.directory] : [])]
    const since = this.baseline()?.at
    // Below this level, the node could not save the next result.
    if (!this.hasFreeSpace(spareFloors)) {
      const large = await deleteChanged(places, since, ['-type', 'f', '-size', '+1024k', '-printf', '%P\\0'])
      const names = large.slice(0, 5).map((name) => JSON.stringify(name.slice(0, 100)))
      if (names.length) sentences.push(message('disk.deleted', { names, more: large.length - names.length }))
    }
    if (!this.hasFreeSpace(1)) {
      await deleteChanged(places, since, [])
      sentences.push(message('disk.deleted_all'))
    }
    // The log may say what the task was writing, so it is deleted only if nothing else helps.
    if (!this.hasFreeSpace(1)) await removeAll(own, (name) => name.startsWith('log-'))
    const tasks = await unsaved.discard(this.owner, this.#since, () => this.hasFreeSpace(1))
    return tasks.length
      ? [...sentences, message('unsaved.also_discarded', { tasks: tasks.slice(0, 10) })]
      : sentences
  }

  /** Deletes the files that would not be saved anyway. */
  async #deleteTemporary(layer: Layer | undefined): Promise<void> {
    await removeAll(personFiles(this.#directory.own).home, (name) => name.startsWith('.'))
    for (const volume of Object.values(layer?.volumes ?? {})) await removeAll(volume, () => true)
    const [home] = layer?.home?.split('/') ?? []
    if (layer) await removeAll(layer.directory, (name) => name !== home && !isSavedPath(`/${name}`))
    // Without access to the layer, only the engine can free it.
    else if (this.#context.runtime.layerOf)
      await this.#context.runtime.remove(this.#found).catch(() => undefined)
  }
}

/** Deletes the entries of a directory that pass a test, as far as that is possible. */
async function removeAll(directory: string, test: (name: string) => boolean): Promise<void> {
  const names = (await readdir(directory).catch(() => [])).filter(test)
  for (const name of names.slice(0, 100)) await removeTree(path.join(directory, name)).catch(() => undefined)
}

/** Deletes what changed after `since` (ms since the epoch) and matches the tests of find(1). Returns what they print. */
async function deleteChanged(
  directories: readonly string[],
  since: number | undefined,
  tests: readonly string[],
): Promise<string[]> {
  const words = [
    ...directories,
    '-xdev',
    '-mindepth',
    '1',
    '-newerct',
    `@${(since ?? 0) / 1000}`,
    ...tests,
    '-delete',
  ]
  // It fails if one of the directories is missing, and still deletes from the others.
  const printed = await ask('find', words, 600_000).catch((error: unknown) => failureOf(error).stdout)
  return printed?.split('\0').slice(0, -1) ?? []
}
