// A symlink is saved with the target that its task gave it, such as /code/ckpt/7. Users get the outputs in other
// places, so targets are translated when a tree is read. Only the manifest is consulted, never a file system.
import { posix } from 'node:path'
import { ProblemError, type TreeEntry } from '../../../contract/index.ts'
import { isBelow, parentOf } from '../../../contract/trees/path.ts'
import { type OutputRoot, type RootOf, shownName } from './output-names.ts'
import type { TreeReader } from './reader.ts'

/** Matches the start of a path of a task without a container, `DATA/tasks/TASK/ATTEMPT`. */
export const attemptDirectory = /^(?!\/code\/|\/output\/)\/(?:[^/]+\/)*?tasks\/\w+-[^/]+-\d+\/\d+(?=\/)/
const homeDirectory = /^\/(root|home\/[^/]+|own\/home)(?=\/|$)/
/** Limits the targets per listing that need many lookups, and those that are added to an input. */
const maxCostlyTargets = 10_000
/** Linux follows this many symlinks in one path. */
const maxDepth = 40
/** A target is added again with each later target that contains it. Nested ones could multiply an input by thousands. */
const maxRepeats = 4

const tooManyLinks = () =>
  new ProblemError('too_large', 'Too many symlinks lead out of this directory. Use all outputs as the input.')

/** Returns the target of a symlink as a path from the root of its task's tree. It may still contain symlinks and "..". */
export function targetInTree({ path, target = '' }: TreeEntry): string {
  const names = target
    .replace(attemptDirectory, '')
    .split('/')
    .filter((name) => name !== '' && name !== '.')
  const start = target.startsWith('/') ? [] : parentOf(path).split('/')
  for (; names[0] === '..' && start.length; names.shift()) start.pop()
  // The parent of a home is not in the tree.
  if (!start.length && !target.startsWith('/') && isBelow(path, 'home')) return '..'
  if (start.length && start.join('/') !== 'parent') return [...start, ...names].join('/')
  const absolute = `/${names.join('/')}`
  if (names[0] === 'code' || names[0] === 'output') return absolute.slice(1)
  return homeDirectory.test(absolute) ? absolute.replace(homeDirectory, 'home') : `parent${absolute}`
}

/** Like `reader.resolve`, for the tree of a task. */
export const resolveOutput = (reader: TreeReader, path: string): Promise<TreeEntry | undefined> =>
  reader.resolve(path, (link) => `/${targetInTree(link)}`)

/** Translates the symlinks of one listing of a task's tree. A symlink to anything but a saved output stays as it is. */
export class OutputLinks {
  readonly #reader: TreeReader
  readonly #rootOf: RootOf
  /** The listed paths of the listed directory and of the targets that were added to it, by their paths in the tree. */
  readonly #listed = new Map<string, string>()
  readonly #repeats = new Map<string, number>()
  #costlyTargets = 0

  constructor(reader: TreeReader, rootOf: RootOf, directory?: { inTree: string; listed: string }) {
    this.#reader = reader
    this.#rootOf = rootOf
    if (directory) this.#listed.set(directory.inTree, directory.listed)
  }

  /** Returns a symlink as it is listed at `path`, with a relative target. */
  async relative(link: TreeEntry, path: string): Promise<TreeEntry> {
    const target = targetInTree(link)
    if (!link.target?.startsWith('/') && !link.target?.includes('..') && path.includes('/'))
      return { ...link, path }
    const found = (await this.#reader.get(target)) ?? (await this.#resolve(target))
    if (!found?.path.includes('/')) return { ...link, path }
    // A target such as latest/model.pt keeps its text if it can.
    const to = target.split('/').includes('..') ? found.path : target
    return linkTo(link, path, this.#listedPath(to) ?? (await this.#shownPath(to)))
  }

  /**
   * Yields an entry as it is listed at `path`. A symlink that leaves the listed directory is replaced by its target. Each
   * target is added once, and further symlinks lead to that copy.
   */
  async *selfContained(entry: TreeEntry, path: string, depth = 0): AsyncGenerator<TreeEntry, void, void> {
    if (entry.type !== 'symlink') return yield { ...entry, path }
    const target = targetInTree(entry)
    const isInside = this.#listedPath(posix.normalize(target)) !== undefined
    if (isInside) return yield await this.relative(entry, path)
    const found = await this.#resolve(target)
    // A symlink to one of its own parents would add nearly all outputs.
    if (!found?.path.includes('/') || isBelow(entry.path, found.path)) return yield { ...entry, path }
    const known = this.#listedPath(found.path)
    if (known !== undefined) return yield linkTo(entry, path, known)
    if (this.#listed.size < maxCostlyTargets && depth < maxDepth) this.#listed.set(found.path, path)
    else if (found.type === 'directory') throw tooManyLinks()
    yield { ...found, path }
    for await (const { entry: inner } of this.#reader.below(found.path)) {
      if (this.#listed.has(inner.path)) this.#countRepeat(inner.path)
      yield* this.selfContained(inner, path + inner.path.slice(found.path.length), depth + 1)
    }
  }

  #countRepeat(inTree: string): void {
    const repeats = (this.#repeats.get(inTree) ?? 0) + 1
    if (repeats > maxRepeats) throw tooManyLinks()
    this.#repeats.set(inTree, repeats)
  }

  async #resolve(target: string): Promise<TreeEntry | undefined> {
    const direct = await this.#reader.get(target)
    if (direct && direct.type !== 'symlink') return direct
    // A dataset can have a million symlinks to a mount.
    const top = await this.#reader.get(target.split('/', 2).join('/'))
    return top && this.#costlyTargets++ < maxCostlyTargets ? resolveOutput(this.#reader, target) : undefined
  }

  #listedPath(inTree: string): string | undefined {
    for (let at = inTree; at; at = parentOf(at)) {
      const listed = this.#listed.get(at)
      if (listed !== undefined) return listed + inTree.slice(at.length)
    }
    return undefined
  }

  async #shownPath(inTree: string): Promise<string> {
    const [root, name = '', ...rest] = inTree.split('/')
    return [await shownName(root as OutputRoot, name, this.#rootOf), ...rest].join('/')
  }
}

function linkTo(link: TreeEntry, path: string, to: string): TreeEntry {
  const target = posix.relative(`/${parentOf(path)}`, `/${to}`) || '.'
  const isSame = posix.normalize(`${link.target}/`) === `${target}/`
  return { ...link, path, target: isSame ? link.target : target }
}
