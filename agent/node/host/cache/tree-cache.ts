import { hash } from 'node:crypto'
import { readdir, stat, utimes } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { TreeEntry } from '../../../../contract/index.ts'
import { wholeFile } from '../../../store/trees/large-files.ts'
import { unlessAborted } from '../../../store/peer-io.ts'
import { measureDisk, remeasureMs } from '../../../store/space.ts'
import type { BlobFiles, Space } from '../../../store/store.ts'
import type { TreeRef } from '../../../store/trees/manifest.ts'
import type { TreeView } from '../../../store/trees/view.ts'
import { orderChangeTimes } from '../change-times.ts'
import { absent } from '../files.ts'
import { CacheEntries, contentName, discard, listingLinks } from './cache-entries.ts'
import { EntrySizes } from './entry-sizes.ts'
import { type TreeSource, fetchTree } from './fetch-tree.ts'

const dayMs = 24 * 3600_000
/** The entry of a dataset is named `dataset-KEY-VERSION`. It is costly to fetch, so it stays longer. */
const datasetEntry = /^dataset-(\w+)-\w+$/
const unusedMs = (name: string) => (datasetEntry.test(name) ? 30 : 1) * dayMs
/** Ends the name of an entry for a runtime that cannot mount it read-only. It has no links to stored files. */
const copySuffix = '_copy'
/** LMDB's lock file grows with the maximum number of readers. */
const lockFile = /(\block\.mdb|-lock)$/

interface EntryUse {
  readonly source: string
}

/** The records of this node's attempts. An entry that one of them names is never evicted. */
interface CacheUsers {
  all(): Promise<readonly { inputs?: readonly EntryUse[]; base?: EntryUse }[]>
}

/** Caches parts of trees on this node, in `<data>/trees`, for tasks to mount read-only. */
export class TreeCache {
  readonly entries: CacheEntries
  /** Drops the prefetched data, which must go first when the disk is low. */
  beforeEviction: (() => Promise<void>) | undefined
  /** Returns the origins whose entries do not expire, and go last when the disk is low. */
  retained = (): ReadonlySet<string> => new Set()
  readonly #files: BlobFiles | undefined
  readonly #root: string
  /** Hard links and renames work only within the file system of the builds. */
  readonly #kernels: string
  readonly #records: CacheUsers
  readonly #space: Pick<Space, 'check'>
  readonly #sizes = new EntrySizes()
  readonly #filling = new Map<string, Promise<void>>()
  /** Entries that were asked for since the current eviction began. */
  readonly #wanted = new Set<string>()
  /** Entries of deleted data. They go as soon as no task uses them. */
  readonly #deleted = new Set<string>()
  /** The entries at the last eviction, and those created since. */
  #known = new Set<string>()
  #evicting: Promise<void> | undefined

  constructor(dataDir: string, records: CacheUsers, space: Pick<Space, 'check'>, files?: BlobFiles) {
    this.#root = path.join(dataDir, 'trees')
    this.#kernels = path.join(dataDir, 'tasks', '.kernels')
    this.#records = records
    this.#space = space
    this.#files = files
    this.entries = new CacheEntries(path.dirname(this.#kernels), () => this.#list(), files)
    if (files) files.cache = this
  }

  /**
   * Returns where a part of a tree is cached. An attempt's record must name it before `fill`, which protects it. `isCopy`
   * must be set unless the task gets a read-only mount.
   */
  pathOf(view: TreeView, inside: string, isCopy = false): string {
    const key = hash('sha256', `${view.tree.sha256}/${inside}`) + (isCopy ? copySuffix : '')
    return path.join(this.#root, key, contentName)
  }

  /** Like `pathOf`, for one version of the dataset with this `cacheKeyOf`. */
  datasetPath(key: string, version: string, isCopy = false): string {
    return path.join(this.#root, `dataset-${key}-${version}${isCopy ? copySuffix : ''}`, contentName)
  }

  /** Like `pathOf`, for the kernel of a build. Builds never share an entry. */
  kernelPath(build: string, { sha256 }: { sha256: string }): string {
    return path.join(this.#kernels, hash('sha256', `${sha256}/${build}`), contentName)
  }

  /** Like `pathOf`, for links to the blobs of a tree, which no task mounts. */
  blobsPath({ sha256 }: { sha256: string }): string {
    return path.join(this.#root, `blobs-${sha256}`, contentName)
  }

  /** Returns the keys of the cached datasets. */
  async datasets(): Promise<string[]> {
    const names = (await readdir(this.#root).catch(absent)) ?? []
    return [...new Set(names.flatMap((name) => datasetEntry.exec(name)?.[1] ?? []))].sort()
  }

  /** Downloads a part of a tree to `cached` unless it is there. For a job's files, `outputs` is the tree of one of its tasks. */
  fill(
    view: TreeView,
    inside: string,
    source: TreeSource,
    signal: AbortSignal,
    cached = this.pathOf(view, inside),
    outputs?: TreeRef,
  ): Promise<void> {
    const links = !path.dirname(cached).endsWith(copySuffix)
    const write = async (content: string) => {
      const draft = path.dirname(content)
      const files = () => readable(view, inside, links)
      const entries = links ? () => listingLinks(draft, files()) : files
      await fetchTree({ ...view.tree, entries, links }, draft, source, signal)
      if (outputs) await orderChangeTimes(draft, signal)
    }
    return this.produce(cached, write, signal, (outputs ?? view.tree).sha256)
  }

  /**
   * Has `write` create the file or directory for `cached` unless it exists. Tasks that need the same one share the work.
   * The entry is evicted when its `origin` has been deleted: the digest of a tree, or `dataset:ID`.
   */
  async produce(
    cached: string,
    write: (content: string) => Promise<void>,
    signal: AbortSignal,
    origin?: string,
  ): Promise<void> {
    const entry = path.dirname(cached)
    this.#wanted.add(entry)
    this.#deleted.delete(entry)
    await this.evict()
    // The task that began the download may be stopped, and then another takes over.
    for (let other = this.#filling.get(entry); other; other = this.#filling.get(entry)) {
      await unlessAborted(
        other.catch(() => undefined),
        signal,
      )
      signal.throwIfAborted()
    }
    const filling = this.entries.create(entry, write, origin).finally(() => this.#filling.delete(entry))
    this.#filling.set(entry, filling)
    await filling
    this.#known.add(entry)
  }

  /** Returns about how many bytes eviction can free. The models of endpoints do not count, because they stay in use. */
  async evictableBytes(signal: AbortSignal): Promise<number> {
    const entries = await this.#inEvictionOrder(await this.#list())
    const complete = entries.flatMap(({ at, isRetained }) => (isRetained || path.extname(at) ? [] : at))
    return this.#sizes.total(complete, this.#files, signal)
  }

  async origins(): Promise<Set<string>> {
    return new Set((await this.entries.described()).flatMap(({ origin }) => origin ?? []))
  }

  /** Evicts the entries of deleted data. */
  async drop(origins: ReadonlySet<string>): Promise<void> {
    for (const { entry, origin = '' } of await this.entries.described())
      if (origins.has(origin)) this.#deleted.add(entry)
    await this.#evicting
    await this.evict()
  }

  /** Deletes entries that have been unused for long, and others, oldest first, until `bytes` more fit on the disk. */
  async evict(bytes = 0): Promise<void> {
    // Data that can never fit must not cost other users their cached datasets.
    if (bytes && bytes > measureDisk(path.dirname(this.#root)).total) return
    if (bytes) await this.#evicting
    return (this.#evicting ??= this.#evict(bytes).finally(() => (this.#evicting = undefined)))
  }

  async #evict(bytes: number): Promise<void> {
    this.#wanted.clear()
    if (this.#isLow(bytes)) await this.beforeEviction?.()
    const entries = await this.#list()
    const before = this.#known
    const now = new Set(entries.filter((at) => !path.extname(at)))
    this.#known = now
    // This also notices an entry that an admin has deleted.
    if (!before.isSubsetOf(now) || this.#isLow(bytes)) await this.#files?.release()
    if (!entries.length) return
    const records = await this.#records.all()
    const used = new Set(
      records
        .flatMap(({ inputs = [], base }) => [...inputs, ...(base ? [base] : [])])
        .map(({ source }) => path.dirname(source)),
    )
    const unused = entries.filter((at) => !used.has(at))
    if (bytes && !(await this.#couldFit(bytes, unused))) return this.#evict(0)
    for (const { at, mtimeMs, isRetained } of await this.#inEvictionOrder(entries)) {
      // The space that earlier entries have freed may be enough.
      if (isRetained && !used.has(at) && this.#isLow(bytes)) await delay(remeasureMs)
      const entry = at.replace(/\.[\w-]+$/, '')
      // The day counts from the end of the last use. A server may have run for weeks.
      if (used.has(at)) await utimes(at, new Date(), new Date()).catch(absent)
      if (used.has(entry) || this.#wanted.has(entry) || this.#filling.has(entry)) continue
      const isExpired = at !== entry || (!isRetained && Date.now() - mtimeMs > unusedMs(path.basename(at)))
      if (!this.#deleted.delete(at) && !isExpired && !this.#isLow(bytes)) continue
      await discard(at)
      if (this.#isLow(bytes)) await this.#files?.release()
    }
  }

  /** Whether deleting all `entries` might leave enough space for a download of `bytes`. */
  async #couldFit(bytes: number, entries: readonly string[]): Promise<boolean> {
    let rest = bytes
    for (const entry of entries) {
      if (!this.#isLow(rest, 1)) return true
      rest -= await this.#sizes.upperBound(entry)
    }
    if (this.#isLow(rest, 1)) await delay(remeasureMs)
    return !this.#isLow(rest, 1)
  }

  async #inEvictionOrder(entries: readonly string[]) {
    const origins = this.retained()
    const described = origins.size ? await this.entries.described() : []
    const retained = new Set(
      described.flatMap(({ entry, origin = '' }) => (origins.has(origin) ? entry : [])),
    )
    const describe = async (at: string) => ({
      at,
      mtimeMs: (await stat(at).catch(absent))?.mtimeMs ?? 0,
      isRetained: retained.has(at),
    })
    return (await Promise.all(entries.map(describe))).sort(
      (a, b) => Number(a.isRetained) - Number(b.isRetained) || a.mtimeMs - b.mtimeMs,
    )
  }

  async #list(): Promise<string[]> {
    const list = async (root: string) =>
      ((await readdir(root).catch(absent)) ?? []).map((name) => path.join(root, name))
    return [...(await list(this.#root)), ...(await list(this.#kernels))]
  }

  #isLow(bytes: number, floors = 2): boolean {
    try {
      this.#space.check(floors, bytes)
      return false
    } catch {
      return true
    }
  }
}

/**
 * On a read-only bind mount, Linux checks a file's mode first. Only a writable file gives EROFS, as on a read-only disk,
 * and LMDB needs that error for its lock file. A link to a stored file must never be writable.
 */
function modeOf(entry: TreeEntry, isMounted: boolean): number {
  const mode = entry.mode | (entry.type === 'directory' || entry.mode & 0o100 ? 0o555 : 0o444)
  if (!isMounted || entry.type !== 'file') return mode
  return wholeFile(entry) && !lockFile.test(entry.path) ? mode & 0o755 : mode | 0o222
}

/** Yields the entries below `content`. The cache serves tasks of any user, so everyone may read them. */
async function* readable(view: TreeView, inside: string, isMounted: boolean): AsyncGenerator<TreeEntry> {
  const open = (entry: TreeEntry): TreeEntry => ({
    ...entry,
    path: contentName + (inside ? entry.path.slice(inside.length) : entry.path && `/${entry.path}`),
    mode: modeOf(entry, isMounted),
  })
  const top = inside
    ? await view.find(inside)
    : { path: '', type: 'directory' as const, mode: 0o755, mtime_us: 0, bytes: 0 }
  if (top?.type === 'directory') yield open(top)
  for await (const { entry } of view.list(inside, { selfContained: true })) yield open(entry)
}
