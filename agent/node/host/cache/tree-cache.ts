import { execFile } from 'node:child_process'
import { hash, randomUUID } from 'node:crypto'
import { mkdir, readdir, rename, stat, utimes } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import type { TreeEntry } from '../../../../contract/index.ts'
import { unlessAborted } from '../../../store/peer-io.ts'
import { measureDisk } from '../../../store/space.ts'
import type { Space } from '../../../store/store.ts'
import type { TreeView } from '../../../store/trees/view.ts'
import { absent, removeTree } from '../files.ts'
import { bootId } from '../proc.ts'
import { type TreeSource, fetchTree } from './fetch-tree.ts'

const dayMs = 24 * 3600_000
/** The entry of a dataset is named `dataset-KEY-VERSION`. It is costly to fetch, so it survives a reboot and stays longer. */
const datasetEntry = /^dataset-(\w+)-\w+$/
const unusedMs = (name: string) => (datasetEntry.test(name) ? 30 : 1) * dayMs
/** The name of the cached file or directory inside its cache entry. */
const contentName = 'content'

interface EntryUse {
  readonly source: string
}

/** The records of this node's attempts. An entry that one of them names is never evicted. */
interface CacheUsers {
  all(): Promise<readonly { inputs?: readonly EntryUse[]; base?: EntryUse }[]>
}

/** Caches parts of trees on this node, in `<data>/trees`, for tasks to mount read-only. */
export class TreeCache {
  readonly #root: string
  /** Hard links and renames work only within the file system of the builds. */
  readonly #kernels: string
  readonly #records: CacheUsers
  readonly #space: Pick<Space, 'check'>
  readonly #filling = new Map<string, Promise<void>>()
  /** Entries that were asked for since the current eviction began. */
  readonly #wanted = new Set<string>()
  #evicting: Promise<void> | undefined

  constructor(dataDir: string, records: CacheUsers, space: Pick<Space, 'check'>) {
    this.#root = path.join(dataDir, 'trees')
    this.#kernels = path.join(dataDir, 'tasks', '.kernels')
    this.#records = records
    this.#space = space
  }

  /** Returns where a part of a tree is cached. An attempt's record must name it before `fill`, which protects it. */
  pathOf(view: TreeView, inside: string): string {
    // The files are not flushed to disk, so an entry is trusted only until the host restarts.
    const key = hash('sha256', `${bootId()}/${view.tree.sha256}/${inside}`)
    return path.join(this.#root, key, contentName)
  }

  /** Like `pathOf`, for one version of the dataset with this `cacheKeyOf`. */
  datasetPath(key: string, version: string): string {
    return path.join(this.#root, `dataset-${key}-${version}`, contentName)
  }

  /** Like `pathOf`, for the kernel of a build. Builds never share an entry. */
  kernelPath(build: string, { sha256 }: { sha256: string }): string {
    return path.join(this.#kernels, hash('sha256', `${bootId()}/${sha256}/${build}`), contentName)
  }

  /** Returns the keys of the cached datasets. */
  async datasets(): Promise<string[]> {
    const names = (await readdir(this.#root).catch(absent)) ?? []
    return [...new Set(names.flatMap((name) => datasetEntry.exec(name)?.[1] ?? []))].sort()
  }

  /** Downloads a part of a tree to `cached` unless it is there. */
  fill(
    view: TreeView,
    inside: string,
    source: TreeSource,
    signal: AbortSignal,
    cached = this.pathOf(view, inside),
  ): Promise<void> {
    const tree = { ...view.tree, entries: () => readable(view, inside) }
    return this.produce(cached, (content) => fetchTree(tree, path.dirname(content), source, signal), signal)
  }

  /** Has `write` create the file or directory for `cached` unless it exists. Tasks that need the same one share the work. */
  async produce(
    cached: string,
    write: (content: string) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const entry = path.dirname(cached)
    this.#wanted.add(entry)
    await this.evict()
    // The task that began the download may be stopped, and then another takes over.
    for (let other = this.#filling.get(entry); other; other = this.#filling.get(entry)) {
      await unlessAborted(
        other.catch(() => undefined),
        signal,
      )
      signal.throwIfAborted()
    }
    const filling = create(entry, write).finally(() => this.#filling.delete(entry))
    this.#filling.set(entry, filling)
    await filling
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
    const list = async (root: string) =>
      ((await readdir(root).catch(absent)) ?? []).map((name) => path.join(root, name))
    const entries = [...(await list(this.#root)), ...(await list(this.#kernels))]
    if (!entries.length) return
    const records = await this.#records.all()
    const used = new Set(
      records
        .flatMap(({ inputs = [], base }) => [...inputs, ...(base ? [base] : [])])
        .map(({ source }) => path.dirname(source)),
    )
    const timeOf = async (at: string) => ({ at, mtimeMs: (await stat(at).catch(absent))?.mtimeMs ?? 0 })
    for (const { at, mtimeMs } of (await Promise.all(entries.map(timeOf))).sort(
      (a, b) => a.mtimeMs - b.mtimeMs,
    )) {
      const entry = at.replace(/\.[\w-]+$/, '')
      // The day counts from the end of the last use. A server may have run for weeks.
      if (used.has(at)) await utimes(at, new Date(), new Date()).catch(absent)
      if (used.has(entry) || this.#wanted.has(entry) || this.#filling.has(entry)) continue
      if (at !== entry || Date.now() - mtimeMs > unusedMs(path.basename(at)) || this.#isLow(bytes))
        await discard(at)
    }
  }

  #isLow(bytes: number): boolean {
    try {
      this.#space.check(2, bytes)
      return false
    } catch {
      return true
    }
  }
}

/** The rename keeps a crash from leaving half an entry. */
async function discard(at: string): Promise<void> {
  const trash = `${at.replace(/\.[\w-]+$/, '')}.${randomUUID()}`
  await rename(at, trash).catch(absent)
  await removeTree(trash)
}

async function create(entry: string, write: (content: string) => Promise<void>) {
  const now = new Date()
  if (await utimes(entry, now, now).then(() => true, absent)) return
  const draft = `${entry}.${randomUUID()}`
  await mkdir(draft, { recursive: true, mode: 0o700 })
  try {
    await write(path.join(draft, contentName))
    if (datasetEntry.test(path.basename(entry))) await promisify(execFile)('sync', ['--file-system', draft])
    await rename(draft, entry)
  } finally {
    await removeTree(draft)
  }
}

/** Yields the entries below `content`. The cache serves tasks of any user, so everyone may read them. */
async function* readable(view: TreeView, inside: string): AsyncGenerator<TreeEntry> {
  const open = (entry: TreeEntry): TreeEntry => ({
    ...entry,
    path: contentName + (inside ? entry.path.slice(inside.length) : entry.path && `/${entry.path}`),
    mode: entry.mode | (entry.type === 'directory' || entry.mode & 0o100 ? 0o555 : 0o444),
  })
  const top = inside
    ? await view.find(inside)
    : { path: '', type: 'directory' as const, mode: 0o755, mtime_us: 0, bytes: 0 }
  if (top?.type === 'directory') yield open(top)
  for await (const { entry } of view.list(inside, { selfContained: true })) yield open(entry)
}
