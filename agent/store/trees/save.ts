import { failedWith, formatBytes } from '../../../contract/index.ts'
import { largestPackedFile, type Part, partsOf, type TreeEntry } from '../../../contract/trees/entry.ts'
import { isBelow } from '../../../contract/trees/path.ts'
import type { StoredTree } from '../../state/state.ts'
import type { Blobs } from '../store.ts'
import { capture, type CaptureOptions, Changed } from './capture.ts'
import { blobsOfTree, Cursor, readManifest, type TreeRef } from './manifest.ts'
import { SmallFileReader } from './small-files.ts'
import {
  type Found,
  type Obstacle,
  type Omitted,
  reasonOf,
  type Roots,
  walk,
  type WalkOptions,
} from './walk.ts'
import { TreeWriter } from './writer.ts'

export interface SaveOptions extends CaptureOptions, WalkOptions {
  readonly blobs: Pick<Blobs, 'put' | 'open' | 'size' | 'device' | 'putFile'>
  /** A directory for temporary files. */
  readonly scratch: string
  /** The maximum total size of the files, in bytes. */
  readonly budget: number
  /** An earlier tree of this directory. Files that have not changed since its `as_of` are not read again. */
  readonly previous?: StoredTree | undefined
  /**
   * Takes the place of `previous`. `has` accepts the paths that are as in `tree`, with everything below them. These are
   * not walked, and do not count against the budget.
   */
  readonly reused?: { readonly tree: TreeRef; readonly has: (path: string) => boolean } | undefined
  /** Lists what the directory held at `as_of`. The tree then has only the differences, with `deleted` entries. */
  readonly baseline?: { readonly entries: () => AsyncIterable<TreeEntry>; readonly as_of: string } | undefined
  /** A file that changed within this many ms stays at its previous version. 0 means that nothing writes any more. */
  readonly stableMs: number
  /**
   * While any file is still changing, deleted files are retained for this many ms. A program that replaces its
   * checkpoint then always has one in the tree. Infinity retains them in any case.
   */
  readonly retainMs?: number
  /** A directory that is younger than this many ms is left out as a whole while a file in it is still changing. */
  readonly fillMs?: number
  /** The directory holds only additions to `previous`, whose other entries stay. */
  readonly isAddition?: boolean
  /** Returns true for a directory that gets an entry only if something inside it does. */
  readonly isImplied?: (path: string) => boolean
  /** Returns true to leave out a small file because of its content. */
  readonly skipContent?: (path: string, content: Buffer) => boolean
}

type BlobSize = readonly [sha256: string, bytes: number]

export interface Saved {
  /** The tree, stored on this node only. Its `holders` are empty. */
  readonly tree: StoredTree
  /** The tree's blobs, including its manifest. */
  readonly blobs: readonly BlobSize[]
  /** The first files that could not be saved, as `PATH (reason)`, and the number of all of them. */
  readonly notes: readonly string[]
  readonly unsaved: number
  /** The first of them that has content. If it is absent, the tree has everything that was worth saving. */
  readonly firstMissing?: string
  /** Whether a file was left out for lack of disk space. */
  readonly isDiskLow?: boolean
  /** The first files that were still changing, and the number of all of them. */
  readonly changing: readonly string[]
  readonly unstable: number
}

const mostNamed = 20
/** Holes are read, sent and counted like data, so a file may have this many bytes of them, and a save twice as many. */
export const mostHoleBytes = 16 * 1024 ** 3
/** File times lag the clock by up to a scheduler tick. */
const tickMs = 20

/**
 * Saves a directory as a tree, in constant memory. It is safe while a hostile program changes the directory. A file that
 * cannot be saved is named in the result. Throws if the tree itself cannot be stored.
 */
export async function saveTree(directory: string | Roots, options: SaveOptions): Promise<Saved> {
  const first = await new Pass(options).run(directory)
  if (first.unstable || !first.retained || options.retainMs === Infinity) return first
  const second = await new Pass({ ...options, previous: first.tree, retainMs: 0 }).run(directory)
  return second.unstable ? first : second
}

interface Step {
  readonly entry: TreeEntry
  readonly content?: Buffer
  readonly isImplied?: boolean
}

const sameStat = (a: TreeEntry, b: TreeEntry) =>
  a.type === b.type &&
  a.mode === b.mode &&
  a.bytes === b.bytes &&
  a.mtime_us === b.mtime_us &&
  a.target === b.target

/** Whether a file is the same as in a list that was complete at `time` (RFC 3339). A task cannot fake change times. */
export const isUnchanged = ({ entry, stats }: Found, old: TreeEntry | undefined, time = ''): boolean =>
  !!old && !old.outdated && sameStat(entry, old) && Number(stats.ctimeNs / 1000n) / 1000 < Date.parse(time)

/** One walk of the directory, merged with the previous tree and the baseline. All three have the same order. */
class Pass {
  readonly #options: SaveOptions
  readonly #began = Date.now()
  readonly #result = { notes: [] as string[], unsaved: 0, changing: [] as string[], unstable: 0, retained: 0 }
  readonly #missing: { firstMissing?: string; isDiskLow?: boolean } = {}
  readonly #isLocal = new Map<string, Promise<boolean>>()
  #steps: Promise<Step | undefined>[] = []
  #queuedBytes = 0
  readonly #smallFiles = new SmallFileReader()
  #writer!: TreeWriter
  #previous = new Cursor()
  #baseline = new Cursor()
  /** The total size of the files, if the rest of the previous tree is unchanged. */
  #total: number
  #holes = 0
  /** The last path whose contents are not walked, and whether their previous versions stay. */
  #closed: { path: string; keeps: boolean; isOutdated?: boolean } = { path: '/', keeps: false }

  /** The last new directory that is left out as a whole, and the last one that was found complete. */
  #withheld = '/'
  #complete = '/'

  constructor(options: SaveOptions) {
    this.#options = options
    this.#total = options.previous?.bytes ?? 0
  }

  async run(directory: string | Roots): Promise<Saved & { retained: number }> {
    const { blobs, scratch, previous, reused, baseline, stableMs } = this.#options
    this.#writer = await TreeWriter.open(blobs, scratch)
    try {
      this.#previous = await Cursor.open(
        reused ? readManifest(blobs, reused.tree, reused.has) : previous && readManifest(blobs, previous),
      )
      this.#baseline = await Cursor.open(baseline?.entries())
      await this.#merge(directory)
      const { files, bytes } = this.#writer
      const sha256 = await this.#writer.finish()
      const known = previous ? Date.parse(previous.as_of) : 0
      const as_of = Math.max(Math.min(known, this.#began), this.#began - Math.max(stableMs, tickMs))
      const tree = { sha256, files, bytes, as_of: new Date(as_of).toISOString(), holders: [] }
      const sizes = await blobSizes(blobs, sha256, this.#writer.parts.values())
      return { ...this.#result, ...this.#missing, blobs: sizes, tree: { ...tree, stored: totalOf(sizes) } }
    } finally {
      await Promise.all([this.#writer.close(), this.#previous.close(), this.#baseline.close()])
    }
  }

  async #merge(directory: string | Roots): Promise<void> {
    const { skip, reused } = this.#options
    const isSkipped = (found: Found) => !!reused?.has(found.entry.path) || !!skip?.(found)
    for await (const batch of walk(directory, { ...this.#options, skip: isSkipped }))
      try {
        for (const one of batch) await this.#visit(one)
        await this.#write()
      } finally {
        // The host paths of a batch must not be used after the walk has moved on.
        await Promise.allSettled(this.#steps)
      }
    await this.#passGone(undefined)
    await this.#write()
  }

  async #visit(one: Found | Omitted): Promise<void> {
    const path = 'entry' in one ? one.entry.path : one.path
    await this.#passGone(path)
    const [before, base] = [await this.#previous.take(path), await this.#baseline.take(path)]
    if (this.#options.reused?.has(path)) {
      if (!before) throw new Error(`The reused tree has no entry for ${path}.`)
      this.#closed = { path, keeps: true }
      return this.#queue(this.#carry(before))
    }
    if (!('entry' in one)) {
      const why = one.why === 'skipped' && this.#options.isAddition ? 'absent' : one.why
      const keeps = why !== 'skipped' && before?.type === 'directory'
      this.#closed = {
        path,
        keeps,
        isOutdated: why === 'changed' ? !this.#options.stableMs : why !== 'absent',
      }
      if (why === 'absent') return this.#queue(before && this.#carry(before))
      return this.#queue(why === 'skipped' ? undefined : this.#omit(path, why, before))
    }
    const { entry } = one
    if (isBelow(path, this.#withheld)) return
    if (entry.type === 'directory' && !before && !base && (await this.#isBeingFilled(one))) {
      this.#withheld = path
      return this.#queue(this.#omit(path, 'changed', undefined))
    }
    if (this.#writer.isFull) {
      // The files that are stored already must stay in the tree.
      if (!isBelow(path, this.#closed.path)) this.#closed = { path, keeps: true, isOutdated: true }
      return this.#queue(this.#omit(path, { problem: 'too many files' }, before))
    }
    if (entry.type !== 'directory') this.#closed = { path, keeps: false }
    if (entry.type === 'file') return this.#visitFile(one, before, base)
    // The mode of a top-level directory is the agent's choice.
    const isSameDirectory = base?.type === 'directory' && (base.mode === entry.mode || !path.includes('/'))
    if (entry.type === 'directory')
      this.#queue({ entry, isImplied: isSameDirectory || !!this.#options.isImplied?.(path) })
    else if (!base || !sameStat(entry, base)) this.#queue({ entry })
  }

  /** A checkpoint often is a new directory of several files, and is useless until it has them all. */
  async #isBeingFilled({ entry, at, stats }: Found): Promise<boolean> {
    const { stableMs, fillMs = 0, signal } = this.#options
    if (Date.now() - Number(stats.birthtimeMs) >= fillMs || isBelow(entry.path, this.#complete)) return false
    try {
      for await (const batch of walk(at, { signal }))
        if (batch.some((one) => 'stats' in one && Date.now() - Number(one.stats.ctimeMs) < stableMs))
          return true
    } catch {
      return true
    }
    this.#complete = entry.path
    return false
  }

  async #visitFile(found: Found, before: TreeEntry | undefined, base: TreeEntry | undefined): Promise<void> {
    const { previous, baseline, stableMs, budget } = this.#options
    const { entry, stats } = found
    if (!before && isUnchanged(found, base, baseline?.as_of)) return
    if (before && isUnchanged(found, before, previous?.as_of) && (await this.#hasLocally(before)))
      return this.#queue({ entry: { ...before, missing_since: undefined } })
    const omit = (why: Obstacle) =>
      this.#omit(entry.path, why, before?.type === 'directory' ? undefined : before)
    if (Math.abs(Date.now() - Number(stats.ctimeMs)) < stableMs) return this.#queue(omit('changed'))
    const size = formatBytes(entry.bytes)
    if (!this.#admitHoles(found))
      return this.#queue(
        omit({ problem: `${stats.nlink > 1n ? 'sparse or hard-linked' : 'sparse'} file of ${size}` }),
      )
    const growth = entry.bytes - (before?.bytes ?? 0)
    if (growth > 0 && this.#total + growth > budget)
      return this.#queue(omit({ problem: `${size}, over the storage quota` }))
    this.#total += growth
    const step = this.#read(found).catch((error: unknown) => {
      this.#options.signal.throwIfAborted()
      this.#total -= growth
      if (!failedWith(error, 'disk_low')) return omit(error instanceof Changed ? 'changed' : reasonOf(error))
      this.#missing.isDiskLow = true
      return omit({ problem: `${size}, not enough disk space` })
    })
    this.#queue(step)
    this.#queuedBytes += entry.bytes
    if (entry.bytes > largestPackedFile || this.#queuedBytes > 4 * largestPackedFile) await this.#write()
  }

  /** Many sparse files, or many links to one file, cost a task nothing and would take hours to read. */
  #admitHoles({ entry: { bytes }, stats }: Found): boolean {
    const allocated = Number(stats.blocks) * 512
    if (bytes - allocated > mostHoleBytes) return false
    // Compression and a few links are normal.
    if (allocated / Number(stats.nlink) >= bytes / 16) return true
    if (this.#holes + bytes > 2 * mostHoleBytes) return false
    this.#holes += bytes
    return true
  }

  async #read(found: Found): Promise<Step | undefined> {
    const { entry } = found
    const small = await this.#smallFiles.read(found, this.#options)
    if (small) entry.sha256 = small.sha256
    const content = small?.content ?? (await capture(found, this.#options))
    if (typeof content === 'string') return { entry: { ...entry, sha256: content } }
    this.#options.onProgress?.(content.length)
    return this.#options.skipContent?.(entry.path, content) ? undefined : { entry, content }
  }

  /** Records why a path is not saved now, and returns its previous version. */
  #omit(path: string, why: Obstacle, before: TreeEntry | undefined) {
    const result = this.#result
    const shown = path.length > 200 ? `${path.slice(0, 200)}…` : path
    if (why === 'changed' && this.#options.stableMs > 0) {
      if (result.unstable++ < mostNamed) result.changing.push(shown)
      return before && this.#carry(before)
    }
    const note = `${shown} (${why === 'changed' ? 'changed while it was read' : why.problem})`
    if (result.unsaved++ < mostNamed) result.notes.push(note)
    if (why === 'changed' || !why.isSpecial) this.#missing.firstMissing ??= note
    return before && this.#carry({ ...before, outdated: true })
  }

  /** Handles the entries of the previous tree and the baseline, up to `next`, that the walk did not find. */
  async #passGone(next: string | undefined): Promise<void> {
    const [previous, baseline] = [this.#previous, this.#baseline]
    while (previous.isBefore(next) || baseline.isBefore(next)) {
      const path = (previous.isBefore(baseline.head?.path) ? previous : baseline).head?.path ?? ''
      const [before, base] = [await previous.take(path), await baseline.take(path)]
      const step = this.#gone(path, before, base)
      if (!step) this.#total -= before?.bytes ?? 0
      this.#queue(step)
      if (this.#steps.length >= 64) await this.#write()
    }
  }

  #gone(path: string, before: TreeEntry | undefined, base: TreeEntry | undefined) {
    const { keeps, isOutdated } = this.#closed
    const { isAddition } = this.#options
    if (isBelow(path, this.#closed.path))
      return keeps && before ? this.#carry(isOutdated ? { ...before, outdated: true } : before) : undefined
    if (isAddition) return before && this.#carry(before)
    const missing_since = before?.missing_since ?? this.#began
    const { retainMs = 0 } = this.#options
    if (
      before &&
      before.type !== 'deleted' &&
      (!base || retainMs === Infinity) &&
      this.#began - missing_since < retainMs
    ) {
      this.#result.retained++
      return this.#carry({ ...before, missing_since })
    }
    this.#closed = { path, keeps: false }
    return base && { entry: { path, type: 'deleted' as const, mode: 0, mtime_us: 0, bytes: 0 } }
  }

  /** Retains an entry of the previous tree. This node must have every blob of its own tree. */
  async #carry(entry: TreeEntry): Promise<Step> {
    const { blobs, previous, reused } = this.#options
    for (const [blob] of partsOf(entry))
      await this.#local(blob, async () => {
        const { body } = await blobs.open(blob, (reused?.tree ?? previous)?.holders ?? [])
        await blobs.put(body, { sha256: blob }).finally(() => body.destroy())
      })
    return { entry }
  }

  async #hasLocally(entry: TreeEntry): Promise<boolean> {
    for (const [blob] of partsOf(entry)) if (!(await this.#local(blob))) return false
    return true
  }

  #local(blob: string, fetch?: () => Promise<void>): Promise<boolean> {
    const known = this.#isLocal.get(blob) ?? this.#options.blobs.size(blob).then((size) => size !== undefined)
    const now = fetch ? known.then((has) => has || fetch().then(() => true)) : known
    this.#isLocal.set(blob, now)
    return now
  }

  /** Steps run concurrently, and are written in order. */
  #queue(step: Step | undefined | Promise<Step | undefined>): void {
    if (!step) return
    const queued = Promise.resolve(step)
    queued.catch(() => undefined)
    this.#steps.push(queued)
  }

  async #write(): Promise<void> {
    for (const step of await Promise.all(this.#steps))
      if (step?.isImplied) this.#writer.imply(step.entry)
      else if (step) await this.#writer.add(step.entry, step.content)
    this.#steps = []
    this.#queuedBytes = 0
  }
}

/** Returns the bytes of a tree's blobs. A pack counts in full, also if the tree uses only a part of it. */
export async function storedBytes(
  blobs: SaveOptions['blobs'],
  tree: Pick<StoredTree, 'sha256' | 'holders'>,
): Promise<number> {
  return totalOf(await blobSizes(blobs, tree.sha256, blobsOfTree(blobs, tree)))
}

const totalOf = (sizes: readonly BlobSize[]) => sizes.reduce((sum, [, bytes]) => sum + bytes, 0)

async function blobSizes(
  blobs: SaveOptions['blobs'],
  manifest: string,
  parts: Iterable<Part> | AsyncIterable<Part>,
): Promise<BlobSize[]> {
  const sizes: BlobSize[] = [[manifest, (await blobs.size(manifest)) ?? 0]]
  for await (const [blob, , length] of parts) sizes.push([blob, (await blobs.size(blob)) ?? length])
  return sizes
}
