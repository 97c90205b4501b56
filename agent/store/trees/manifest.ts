import { setImmediate as immediate } from 'node:timers/promises'
import { comparePaths, isBelow } from '../../../contract/trees/path.ts'
import { type Part, partsOf, type TreeEntry } from '../../../contract/trees/entry.ts'
import { ProblemError } from '../../../contract/index.ts'
import { newline } from '../disk.ts'
import type { Blobs } from '../store.ts'

/** Names a tree, and the nodes to ask first for its blobs. */
export interface TreeRef {
  readonly sha256: string
  readonly holders: readonly string[]
  /** Paths that `readManifest` leaves out, with everything below them. */
  readonly without?: readonly string[] | undefined
}

type EntryFilter = (path: string, entry: TreeEntry) => boolean

/** Enough for the longest path and the most parts. */
const longestLine = 1024 ** 2
const sliceBytes = 64 * 1024

/** Lets other work run between slices, because a stream can have megabytes ready. */
async function* inSlices(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const chunk of chunks)
    for (let at = 0; at < chunk.length; at += sliceBytes) {
      if (at) await immediate()
      yield chunk.subarray(at, at + sliceBytes)
    }
}

/** Yields the lines of a manifest in groups, each group with its byte offset, as the chunks arrive. */
export async function* blocksOf(
  chunks: AsyncIterable<Buffer>,
): AsyncGenerator<{ offset: number; lines: Buffer }> {
  let rest: Buffer = Buffer.alloc(0)
  let offset = 0
  for await (const chunk of inSlices(chunks)) {
    const all = rest.length ? Buffer.concat([rest, chunk]) : chunk
    const end = all.lastIndexOf(newline) + 1
    if (end) yield { offset, lines: all.subarray(0, end) }
    offset += end
    rest = all.subarray(end)
    if (rest.length > longestLine) throw new ProblemError('invalid_request', 'A manifest line is too long.')
  }
  if (rest.length) throw new ProblemError('invalid_request', 'The manifest does not end with a newline.')
}

export const linesIn = (block: Buffer): string[] => block.toString().split('\n').slice(0, -1)

/** Parses a manifest that an agent wrote or has validated. */
export async function* parseManifest(
  chunks: AsyncIterable<Buffer>,
  includes?: EntryFilter,
): AsyncGenerator<TreeEntry> {
  for await (const { lines } of blocksOf(chunks))
    for (const line of linesIn(lines)) {
      const entry = JSON.parse(line) as TreeEntry
      if (!includes || includes(entry.path, entry)) yield entry
    }
}

/** Yields the entries of a tree in order, in constant memory. Throws ProblemError `not_found` or `node_unreachable`. */
export async function* readManifest(
  blobs: Pick<Blobs, 'open'>,
  tree: TreeRef,
  includes?: EntryFilter,
): AsyncGenerator<TreeEntry> {
  const { body } = await blobs.open(tree.sha256, tree.holders)
  try {
    yield* parseManifest(body, tree.without?.length ? excluding(tree.without, includes) : includes)
  } finally {
    body.destroy()
  }
}

function excluding(paths: readonly string[], includes?: EntryFilter): EntryFilter {
  const excluded = new Set(paths)
  let last = '/'
  return (path, entry) => {
    if (excluded.has(path)) last = path
    return path !== last && !isBelow(path, last) && (!includes || includes(path, entry))
  }
}

/** The blobs of trees with many small files. Garbage collection would otherwise parse gigabytes in every round. */
const blobLists = new Map<string, readonly Part[]>()
const maxRememberedBlobs = 100_000

/** Saves `blobsOfTree` from reading a manifest again, if that is much longer than its list of blobs. */
export function rememberBlobs(manifest: string, entries: number, parts: ReadonlyMap<string, Part>): void {
  if (entries < Math.max(20_000, 10 * parts.size) || parts.size > maxRememberedBlobs / 2) return
  blobLists.set(manifest, [...parts.values()])
  let total = 0
  for (const [sha256, { length }] of [...blobLists].reverse())
    if ((total += length + 100) > maxRememberedBlobs) blobLists.delete(sha256)
}

/** Yields one part in each blob of a tree. The manifest itself is not included. */
export async function* blobsOfTree(blobs: Pick<Blobs, 'open'>, tree: TreeRef): AsyncGenerator<Part> {
  const known = blobLists.get(tree.sha256)
  if (known) {
    blobLists.delete(tree.sha256)
    blobLists.set(tree.sha256, known)
    return yield* known
  }
  const seen = new Map<string, Part>()
  let entries = 0
  for await (const entry of readManifest(blobs, { ...tree, without: undefined })) {
    entries++
    for (const part of partsOf(entry)) {
      if (seen.has(part[0])) continue
      seen.set(part[0], part)
      yield part
    }
  }
  rememberBlobs(tree.sha256, entries, seen)
}

/** Steps through a manifest alongside a directory walk, which has the same order. */
export class Cursor {
  readonly #entries: AsyncIterator<TreeEntry> | undefined
  /** The next entry, or undefined at the end. */
  head: TreeEntry | undefined

  constructor(entries?: AsyncIterable<TreeEntry>) {
    this.#entries = entries?.[Symbol.asyncIterator]()
  }

  static async open(entries: AsyncIterable<TreeEntry> | undefined): Promise<Cursor> {
    const cursor = new Cursor(entries)
    await cursor.#advance()
    return cursor
  }

  /** Whether the next entry comes before `path`. Without a path, whether there is a next entry. */
  isBefore(path: string | undefined): boolean {
    if (!this.head) return false
    return path === undefined || (this.head.path !== path && comparePaths(this.head.path, path) < 0)
  }

  /** Returns the next entry and moves on, if it has this path. */
  async take(path: string): Promise<TreeEntry | undefined> {
    const { head } = this
    if (head?.path !== path) return undefined
    await this.#advance()
    return head
  }

  async close(): Promise<void> {
    await this.#entries?.return?.()
  }

  async #advance(): Promise<void> {
    const next = await this.#entries?.next()
    this.head = next?.done === false ? next.value : undefined
  }
}
