import { buffer } from 'node:stream/consumers'
import { setImmediate as immediate } from 'node:timers/promises'
import type { TreeEntry } from '../../../contract/trees/entry.ts'
import { comparePaths, isBelow } from '../../../contract/trees/path.ts'
import { newline } from '../disk.ts'
import type { Blobs } from '../store.ts'
import { countLeading } from './binary-search.ts'
import { blocksOf, linesIn, type TreeRef } from './manifest.ts'

type Source = Pick<Blobs, 'open'>

/** A run of whole lines of a manifest, and the path in the first one. */
interface Block {
  readonly first: string
  readonly start: number
  readonly end: number
}

/** Addresses an entry for paging: its block and its line in that block. */
export type Position = readonly [block: number, line: number]

/** Sees each entry that a reader finds or lists, also the symlinks that it follows. */
export type OnRead = (entry: TreeEntry) => void

const blockBytes = 64 * 1024
const cachedIndexes = 32
/** The most names that are looked up to resolve one path with symlinks. */
const mostLookups = 128

/** A digest always has the same index, whichever store it was read from. */
const indexes = new Map<string, readonly Block[]>()
/** A large manifest takes many seconds to read, and a client that repeats its request must not start over. */
const building = new WeakMap<Source, Map<string, Promise<Block[]>>>()

function buildOnce(blobs: Source, tree: TreeRef): Promise<Block[]> {
  const all = building.get(blobs) ?? new Map<string, Promise<Block[]>>()
  const index = all.get(tree.sha256) ?? buildIndex(blobs, tree).finally(() => all.delete(tree.sha256))
  building.set(blobs, all.set(tree.sha256, index))
  return index
}

async function indexOf(blobs: Source, tree: TreeRef): Promise<readonly Block[]> {
  const index = indexes.get(tree.sha256) ?? (await buildOnce(blobs, tree))
  indexes.delete(tree.sha256)
  indexes.set(tree.sha256, index)
  for (const oldest of indexes.keys().take(Math.max(0, indexes.size - cachedIndexes))) indexes.delete(oldest)
  return index
}

/** The blocks depend only on the manifest, so a position is valid on every agent. */
async function buildIndex(blobs: Source, { sha256, holders }: TreeRef): Promise<Block[]> {
  const { body, bytes } = await blobs.open(sha256, holders)
  const starts: { first: string; start: number }[] = []
  let due = 0
  for await (const { offset, lines } of blocksOf(body))
    for (let at = 0, end = 0; at < lines.length; at = end + 1) {
      end = lines.indexOf(newline, at)
      if (offset + at < due) continue
      const first = (JSON.parse(lines.toString('utf8', at, end)) as TreeEntry).path
      starts.push({ first, start: offset + at })
      // Long paths get larger blocks, which bounds the size of the index.
      due = offset + at + Math.max(blockBytes, 64 * first.length)
    }
  return starts.map((block, at) => ({ ...block, end: starts[at + 1]?.start ?? bytes }))
}

/** Looks up paths in a tree by binary search, reading only the part of the manifest that it needs. */
export class TreeReader {
  readonly tree: TreeRef
  readonly #blobs: Source
  readonly #index: readonly Block[]
  readonly #parsed = new Map<Block, readonly TreeEntry[]>()
  readonly #onRead: OnRead | undefined

  private constructor(blobs: Source, tree: TreeRef, index: readonly Block[], onRead?: OnRead) {
    this.#onRead = onRead
    this.tree = tree
    this.#blobs = blobs
    this.#index = index
  }

  /** Throws ProblemError `not_found` or `node_unreachable`. */
  static async open(blobs: Source, tree: TreeRef, onRead?: OnRead): Promise<TreeReader> {
    return new TreeReader(blobs, tree, await indexOf(blobs, tree), onRead)
  }

  /** Returns the entry at exactly this path. Symlinks are not followed. */
  async get(path: string): Promise<TreeEntry | undefined> {
    const entry = (await this.#at(await this.#seek(path)))?.entry
    if (entry?.path !== path || entry.type === 'deleted') return undefined
    this.#onRead?.(entry)
    return entry
  }

  /** Returns the entry at this path, following symlinks that stay in the tree. An absolute target starts at its root. */
  async resolve(
    path: string,
    targetOf = (link: TreeEntry) => link.target ?? '',
  ): Promise<TreeEntry | undefined> {
    const direct = await this.get(path)
    if (direct && direct.type !== 'symlink') return direct
    const todo = path.split('/').reverse()
    const done: TreeEntry[] = []
    for (let lookups = 0, name = todo.pop(); name !== undefined; name = todo.pop()) {
      if (name === '..' && !done.pop()) return undefined
      if (name === '' || name === '.' || name === '..') continue
      const entry = await this.get(done.length ? `${done.at(-1)?.path}/${name}` : name)
      if (!entry || ++lookups > mostLookups) return undefined
      if (entry.target === undefined) done.push(entry)
      else {
        // Cached blocks need no I/O, so a request for many such paths would block the event loop.
        await immediate()
        const target = targetOf(entry)
        if (target.startsWith('/')) done.length = 0
        todo.push(...target.split('/').reverse())
      }
    }
    return done.at(-1)
  }

  /** Yields what is inside a directory ("" is the root), or only its children, starting at `from` if that is later. */
  async *below(
    directory: string,
    { childrenOnly = false, from }: { childrenOnly?: boolean; from?: Position | undefined } = {},
  ): AsyncGenerator<{ entry: TreeEntry; position: Position }> {
    const first = await this.#seek(directory && `${directory}/`)
    const isLater = from && (from[0] - first[0] || from[1] - first[1]) > 0
    for (let next = await this.#at(isLater ? from : first); next && isBelow(next.entry.path, directory);) {
      const { entry, position } = next
      this.#onRead?.(entry)
      if (entry.type !== 'deleted') yield next
      // No name contains U+0001, so this is the first path after the directory's contents.
      const skips = childrenOnly && entry.type === 'directory'
      next = await this.#at(skips ? await this.#seek(`${entry.path}\u0001`) : [position[0], position[1] + 1])
    }
  }

  /** Returns the position of the first entry that is not before `path`. */
  async #seek(path: string): Promise<Position> {
    const block = Math.max(0, countLeading(this.#index, ({ first }) => comparePaths(first, path) <= 0) - 1)
    return [block, countLeading(await this.#entriesOf(block), (entry) => comparePaths(entry.path, path) < 0)]
  }

  async #at([block, line]: Position): Promise<{ entry: TreeEntry; position: Position } | undefined> {
    if (block >= this.#index.length) return undefined
    const entry = (await this.#entriesOf(block))[line]
    return entry ? { entry, position: [block, line] } : this.#at([block + 1, 0])
  }

  async #entriesOf(at: number): Promise<readonly TreeEntry[]> {
    const block = this.#index[at]
    if (!block) return []
    const known = this.#parsed.get(block)
    if (known) return known
    const { sha256, holders } = this.tree
    const { body } = await this.#blobs.open(sha256, holders, { start: block.start, end: block.end - 1 })
    const entries = linesIn(await buffer(body)).map((line) => JSON.parse(line) as TreeEntry)
    if (this.#parsed.size >= 8) this.#parsed.clear()
    this.#parsed.set(block, entries)
    return entries
  }
}
