// Splits a task's tree in two and merges it again. Only manifests are read and written.
import { setImmediate } from 'node:timers/promises'
import { ProblemError } from '../../../contract/index.ts'
import { partsOf, type TreeEntry } from '../../../contract/trees/entry.ts'
import { isBelow, nameOf } from '../../../contract/trees/path.ts'
import type { Blobs } from '../store.ts'
import { type Glob, type GlobState, tooComplex } from './glob.ts'
import { blocksOf, Cursor, linesIn, readManifest, type TreeRef } from './manifest.ts'
import { resolveOutput } from './output-links.ts'
import { firstRoot, locateOutput, type OutputRoot, type RootOf, shownName } from './output-names.ts'
import { TreeReader } from './reader.ts'

type Source = Pick<Blobs, 'open'>

/** The files of a tree, their size in bytes, and their blobs. */
export class TreeTotals {
  files = 0
  bytes = 0
  /** The size of each blob in bytes, or undefined for a pack. */
  readonly blobs = new Map<string, number | undefined>()

  add(entry: TreeEntry): void {
    if (entry.type === 'file') this.files++
    this.bytes += entry.bytes
    for (const [blob] of partsOf(entry)) this.blobs.set(blob, entry.parts ? undefined : entry.bytes)
  }
}

/** A match that is not inside another. `path` is as users see it, or null for all those beyond the limit. */
export interface Match {
  readonly path: string | null
  files: number
  bytes: number
}

export interface Split {
  readonly kept: TreeTotals
  readonly removed: TreeTotals
  readonly matches: Match[]
  readonly matchedPatterns: Set<string>
  /** The remaining symlinks that lead to a match. Only the first symlinks and matches are examined. */
  readonly brokenLinks: { readonly path: string; readonly target: string }[]
  /** The `sides` of each line of the manifest, in groups. The parents of a match are on both. */
  readonly lines: Uint8Array[]
}

interface Visited {
  readonly path: string
  readonly shown: string
  readonly states: readonly GlobState[]
  readonly match: Match | undefined
  readonly group: Uint8Array
  readonly line: number
}

const sides = { kept: 1, removed: 2, both: 3 }
const maxExamined = { links: 100, matches: 1000 }
const maxPasses = 8
const maxFollowedLinks = 20_000

const rootsOf =
  (reader: TreeReader): RootOf =>
  (name) =>
    firstRoot((root) => reader.get(`${root}/${name}`))

/** Returns those of the paths that exist in a task's outputs, including dangling symlinks. */
export async function existingOutputs(
  blobs: Source,
  tree: TreeRef,
  paths: readonly string[],
): Promise<string[]> {
  const reader = await TreeReader.open(blobs, tree)
  const found = []
  for (const path of paths) {
    const inTree = (await locateOutput(path, rootsOf(reader)))?.join('/')
    if (inTree && ((await reader.get(inTree)) ?? (await resolveOutput(reader, inTree)))) found.push(path)
  }
  return found
}

/** Finds what `rm -r PATTERN…` would remove from a task's outputs. It needs one byte of memory per entry. */
export class Splitter {
  readonly #blobs: Source
  readonly #reader: TreeReader
  readonly #glob: Glob
  readonly #maxMatches: number
  /** The states that reach a directory through symlinks. */
  readonly #linked = new Map<string, Set<GlobState>>()
  /** These two map paths in the tree to the paths that users see. */
  readonly #keptLinks = new Map<string, string>()
  readonly #matched = new Map<string, string>()
  #followedLinks = 0
  #isComplete = false

  private constructor(blobs: Source, reader: TreeReader, glob: Glob, maxMatches: number) {
    this.#blobs = blobs
    this.#reader = reader
    this.#glob = glob
    this.#maxMatches = maxMatches
  }

  /** Throws like `Blobs.open`, or ProblemError `invalid_request` if the patterns cost too much. */
  static async split(blobs: Source, tree: TreeRef, glob: Glob, maxMatches: number): Promise<Split> {
    const splitter = new Splitter(blobs, await TreeReader.open(blobs, tree), glob, maxMatches)
    // A symlink can lead to a directory that the pass has already left.
    for (let pass = 0; pass < maxPasses; pass++) {
      const split = await splitter.#pass()
      if (splitter.#isComplete) return splitter.#withBrokenLinks(split)
    }
    throw tooComplex()
  }

  async #pass(): Promise<Split> {
    this.#isComplete = true
    const split: Split = {
      kept: new TreeTotals(),
      removed: new TreeTotals(),
      matches: [],
      matchedPatterns: new Set(),
      brokenLinks: [],
      lines: [],
    }
    this.#keptLinks.clear()
    const parents: Visited[] = []
    for await (const lines of groupsOf(this.#blobs, this.#reader.tree)) {
      const group = new Uint8Array(lines.length)
      split.lines.push(group)
      let sliceBegan = performance.now()
      for (const [line, text] of lines.entries()) {
        const entry = JSON.parse(text) as TreeEntry
        while (parents.length && !isBelow(entry.path, parents.at(-1)?.path ?? '')) parents.pop()
        const { shown, states, isMatch } = await this.#visit(entry, parents.at(-1), split)
        const match = parents.at(-1)?.match ?? (isMatch ? this.#addMatch(split, shown, parents) : undefined)
        const side = match ? 'removed' : 'kept'
        group[line] = sides[side]
        split[side].add(entry)
        if (match && entry.type === 'file') match.files++
        if (match) match.bytes += entry.bytes
        if (isMatch && this.#matched.size < maxExamined.matches) this.#matched.set(entry.path, shown)
        if (!match && entry.target && this.#keptLinks.size < maxExamined.links)
          this.#keptLinks.set(entry.path, shown)
        if (entry.type === 'directory') {
          const all = [...states, ...(this.#linked.get(entry.path) ?? [])]
          parents.push({ path: entry.path, shown, states: all, match, group, line })
        }
        if (performance.now() - sliceBegan > 20)
          sliceBegan = await setImmediate().then(() => performance.now())
      }
    }
    return split
  }

  async #visit(entry: TreeEntry, parent: Visited | undefined, { matchedPatterns }: Split) {
    if (!parent) return { shown: '', states: [this.#glob.start], isMatch: false }
    const name = parent.shown
      ? nameOf(entry.path)
      : await shownName(parent.path as OutputRoot, nameOf(entry.path), rootsOf(this.#reader))
    const canMatch = parent.states.length > 0 && entry.type !== 'deleted'
    const states = canMatch ? this.#glob.next(parent.states, name, entry.type === 'directory') : []
    const isDirectory =
      entry.type === 'symlink' ? await this.#follow(entry, states) : entry.type === 'directory'
    const ends = states.flatMap((state) => state.ends).filter((end) => isDirectory || !end.needsDirectory)
    for (const { pattern } of ends) matchedPatterns.add(pattern)
    return { shown: parent.shown ? `${parent.shown}/${name}` : name, states, isMatch: ends.length > 0 }
  }

  /** Returns whether a symlink leads to a directory, if that matters to a pattern. */
  async #follow(link: TreeEntry, states: readonly GlobState[]): Promise<boolean> {
    if (!states.some(({ continues, ends }) => continues || ends.some((end) => end.needsDirectory)))
      return false
    if (++this.#followedLinks > maxFollowedLinks) throw tooComplex()
    const target = await resolveOutput(this.#reader, link.path)
    if (target?.type !== 'directory') return false
    const known = this.#linked.get(target.path) ?? new Set()
    for (const state of states.filter((one) => one.continues && !known.has(one))) {
      this.#linked.set(target.path, known.add(state))
      this.#followedLinks++
      this.#isComplete = false
    }
    return true
  }

  async #withBrokenLinks(split: Split): Promise<Split> {
    for (const [link, path] of this.#keptLinks) {
      const found = (await resolveOutput(this.#reader, link))?.path ?? ''
      const match = this.#matched.entries().find(([one]) => found === one || isBelow(found, one))
      if (match) split.brokenLinks.push({ path, target: match[1] })
    }
    return split
  }

  #addMatch({ matches }: Split, path: string, parents: readonly Visited[]): Match | undefined {
    for (const { group, line } of parents) group[line] = sides.both
    if (matches.length <= this.#maxMatches)
      matches.push({ path: matches.length < this.#maxMatches ? path : null, files: 0, bytes: 0 })
    return matches.at(-1)
  }
}

async function* groupsOf(blobs: Source, { sha256, holders }: TreeRef): AsyncGenerator<string[]> {
  for await (const { lines } of blocksOf((await blobs.open(sha256, holders)).body)) yield linesIn(lines)
}

/** Yields the manifest of one side of a split. */
export async function* manifestOfSide(
  blobs: Source,
  tree: TreeRef,
  split: Split,
  side: 'kept' | 'removed',
): AsyncGenerator<Buffer> {
  const marks = Buffer.concat(split.lines)
  let at = 0
  for await (const group of groupsOf(blobs, tree)) {
    const lines = group.filter(() => marks.readUInt8(at++) & sides[side])
    if (lines.length) yield Buffer.from(`${lines.join('\n')}\n`)
  }
}

/** Yields the manifest of both trees together, and fills `totals`. Throws ProblemError `already_exists` if a path is taken. */
export async function* mergedManifest(
  blobs: Source,
  current: TreeRef,
  removed: TreeRef,
  totals: TreeTotals,
): AsyncGenerator<Buffer> {
  const [ours, theirs] = await Promise.all([
    Cursor.open(readManifest(blobs, current)),
    Cursor.open(readManifest(blobs, removed)),
  ])
  try {
    let text = ''
    for (let next; (next = ours.isBefore(theirs.head?.path) ? ours.head : theirs.head);) {
      const entry = oneOf(await ours.take(next.path), await theirs.take(next.path)) ?? next
      totals.add(entry)
      if ((text += `${JSON.stringify(entry)}\n`).length < 256 * 1024) continue
      yield Buffer.from(text)
      text = ''
    }
    yield Buffer.from(text)
  } finally {
    await Promise.all([ours.close(), theirs.close()])
  }
}

function oneOf(current: TreeEntry | undefined, removed: TreeEntry | undefined): TreeEntry | undefined {
  if (!current || current.type === 'deleted') return removed
  if (!removed || removed.type === 'deleted') return current
  if (current.type === removed.type && current.sha256 === removed.sha256 && current.target === removed.target)
    return current
  const path = current.path.slice(current.path.indexOf('/') + 1).slice(0, 200)
  throw new ProblemError(
    'already_exists',
    `Nothing was restored, because the outputs have another ${path} now.`,
    {
      hint: 'Delete that path first, and then restore this entry again.',
    },
  )
}
