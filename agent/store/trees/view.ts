import type { TreeEntry } from '../../../contract/trees/entry.ts'
import type { Blobs } from '../store.ts'
import { TreeContent } from './content.ts'
import type { TreeRef } from './manifest.ts'
import { type OnRead, type Position, TreeReader } from './reader.ts'
import { OutputLinks, resolveOutput } from './output-links.ts'
import { firstRoot, locateOutput, outputRoots, type RootOf, shownName } from './output-names.ts'

export interface ListOptions {
  readonly childrenOnly?: boolean
  readonly from?: Position | undefined
  /** Replaces the symlinks that lead from the directory to other outputs by their targets. It does not work with paging. */
  readonly selfContained?: boolean
}

/**
 * A tree as users see it. A task's tree has several roots, such as `output` and `code`, and its view shows their contents
 * at the top level, so that `model.pt` has the same path wherever the program wrote it.
 */
export class TreeView {
  readonly content: TreeContent
  readonly #reader: TreeReader
  readonly #isOutputs: boolean

  private constructor(blobs: Pick<Blobs, 'open'>, reader: TreeReader, isOutputs: boolean) {
    this.content = new TreeContent(blobs, reader.tree.holders)
    this.#reader = reader
    this.#isOutputs = isOutputs
  }

  static async open(blobs: Pick<Blobs, 'open'>, tree: TreeRef): Promise<TreeView> {
    return new TreeView(blobs, await TreeReader.open(blobs, tree), false)
  }

  static async ofOutputs(blobs: Pick<Blobs, 'open'>, tree: TreeRef, onRead?: OnRead): Promise<TreeView> {
    return new TreeView(blobs, await TreeReader.open(blobs, tree, onRead), true)
  }

  get tree(): TreeRef {
    return this.#reader.tree
  }

  /** Returns the file or directory at a path, following symlinks that stay in the tree. */
  async find(path: string): Promise<TreeEntry | undefined> {
    const entry = await this.#resolve(path)
    return entry && { ...entry, path }
  }

  /** Returns the entry with exactly this path in the tree, which may be a symlink. */
  entryAt(path: string): Promise<TreeEntry | undefined> {
    return this.#reader.get(path)
  }

  /** Yields what is inside a directory ("" is the top level), or the file at that path. Parents come first. */
  async *list(
    path: string,
    options: ListOptions = {},
  ): AsyncGenerator<{ entry: TreeEntry; position: Position }> {
    if (path === '') yield* this.#isOutputs ? this.#listOutputs(options) : this.#reader.below('', options)
    const found = path === '' ? undefined : await this.#resolve(path)
    if (found?.type === 'file') yield { entry: { ...found, path }, position: [0, 0] }
    if (!found || found.type === 'file') return
    const links = new OutputLinks(this.#reader, this.rootOf, { inTree: found.path, listed: path })
    for await (const { entry, position } of this.#reader.below(found.path, options)) {
      const listed = path + entry.path.slice(found.path.length)
      if (entry.type !== 'symlink' || !this.#isOutputs) yield { entry: { ...entry, path: listed }, position }
      else if (!options.selfContained) yield { entry: await links.relative(entry, listed), position }
      else for await (const one of links.selfContained(entry, listed)) yield { entry: one, position }
    }
  }

  /** Returns the root of a task's tree that has a top-level name. */
  readonly rootOf: RootOf = (name) => firstRoot((root) => this.#reader.get(`${root}/${name}`))

  async #resolve(path: string): Promise<TreeEntry | undefined> {
    if (!this.#isOutputs) return this.#reader.resolve(path)
    const found = await locateOutput(path, this.rootOf)
    return found && resolveOutput(this.#reader, found.join('/'))
  }

  async *#listOutputs(options: ListOptions): AsyncGenerator<{ entry: TreeEntry; position: Position }> {
    const links = new OutputLinks(this.#reader, this.rootOf)
    for (const root of outputRoots.toSorted()) {
      let top = ''
      let shown = ''
      for await (const { entry, position } of this.#reader.below(root, options)) {
        const path = entry.path.slice(root.length + 1)
        const [name = ''] = path.split('/', 1)
        if (name !== top) shown = await shownName(root, name, this.rootOf)
        top = name
        const listed = shown + path.slice(top.length)
        if (entry.type === 'symlink') yield { entry: await links.relative(entry, listed), position }
        else yield { entry: { ...entry, path: listed }, position }
      }
    }
  }
}
