import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:fs'
import { lstat, open, opendir } from 'node:fs/promises'
import { dirname } from 'node:path'
import { type Artifact, limits, ProblemError } from '../../../../contract/index.ts'
import { decodeName, encodeName, nameOf, parentOf } from '../../../../contract/trees/path.ts'
import type { StoredOutput } from '../../../state/state.ts'
import type { Range } from '../../../store/blobs/local-blobs.ts'
import { readBlocks } from '../../../store/disk.ts'
import type { Blobs } from '../../../store/store.ts'
import { Directory, fitsOnDisk } from '../../../store/trees/directory.ts'
import {
  firstRoot,
  locateOutput,
  outputRoots,
  type RootOf,
  shownName,
} from '../../../store/trees/output-names.ts'
import { mostHoleBytes } from '../../../store/trees/budget.ts'
import { TreeView } from '../../../store/trees/view.ts'
import { examine, type Roots } from '../../../store/trees/walk.ts'
import { absent } from '../../host/files.ts'
import { openDirectory } from './survey.ts'

export type UnsavedEntry = Omit<Artifact, 'task' | 'attempt' | 'copies'>

/** Each level of a listing holds two descriptors. Deeper files are in the archive. */
const maxDepth = 128

/** Reads the unsaved files of one attempt, under the paths that they would have among its outputs. It follows no symlinks. */
export class UnsavedReader {
  readonly #roots: Roots
  readonly #stored: TreeView | undefined

  private constructor(roots: Roots, stored: TreeView | undefined) {
    this.#roots = roots
    this.#stored = stored
  }

  /** `outputs` are the task's stored outputs, whose names take precedence. The files stay readable without them. */
  static async open(
    roots: Roots,
    blobs: Pick<Blobs, 'open'>,
    outputs?: StoredOutput | null,
  ): Promise<UnsavedReader> {
    return new UnsavedReader(
      roots,
      outputs ? await TreeView.ofOutputs(blobs, outputs).catch(() => undefined) : undefined,
    )
  }

  /** Returns the path of a file with the name of its root in front, or undefined if it cannot exist. */
  async locate(shown: string): Promise<string | undefined> {
    return (await locateOutput(shown, this.#rootOf))?.join('/')
  }

  /** Yields what is inside a directory ("" is the top level), or the file at that path, in the order of the disk. */
  async *list(shown: string, childrenOnly: boolean): AsyncGenerator<UnsavedEntry> {
    if (shown === '') {
      for (const root of outputRoots) {
        const base = this.#roots.get(root)?.base
        if (base) yield* entriesIn(base, (name) => shownName(root, name, this.#rootOf), childrenOnly)
      }
      return
    }
    const path = (await this.locate(shown)) ?? ''
    if (!fitsOnDisk(path)) return
    await using parent = await openDirectory(this.#roots, parentOf(path)).catch(absent)
    const entry = parent && (await entryAt(shown, parent.at(nameOf(path))))
    if (!parent || !entry) return
    if (entry.type !== 'directory' || entry.archive_only) yield entry
    else yield* entriesIn(parent.at(nameOf(path)), (name) => `${shown}/${name}`, childrenOnly)
  }

  /** Yields a file, or an inclusive range of it. */
  async *read(shown: string, range?: Range): AsyncGenerator<Buffer> {
    const path = (await this.locate(shown)) ?? ''
    await using parent = await openDirectory(this.#roots, parentOf(path))
    await using file = await open(
      parent.at(nameOf(path)),
      constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK,
    )
    const stats = await file.stat()
    if (!stats.isFile()) throw new ProblemError('not_found')
    yield* readBlocks(file, range?.start ?? 0, range ? range.end + 1 : stats.size)
  }

  /** Yields a tar file of one path, or for "", with a directory for each root. GNU tar leaves out holes, and takes any depth. */
  async *archive(shown: string): AsyncGenerator<Buffer> {
    const path = (shown && (await this.locate(shown))) ?? ''
    await using parent = shown ? await openDirectory(this.#roots, parentOf(path)) : undefined
    const members = parent
      ? [
          '--directory',
          `/proc/${process.pid}/fd/${parent.handle.fd}`,
          '--null',
          '--verbatim-files-from',
          '--files-from=-',
        ]
      : [...this.#roots].flatMap(([name, { base }]) => ['--directory', dirname(base), name])
    const words = [
      '--create',
      '--sparse',
      '--one-file-system',
      '--owner=0',
      '--group=0',
      '--mode=ug-s',
      ...members,
    ]
    const child = spawn('tar', words, { stdio: ['pipe', 'pipe', 'ignore'] })
    // A name can be any bytes, which an argument cannot.
    child.stdin
      .on('error', () => child.kill())
      .end(parent && Buffer.concat([decodeName(nameOf(path)), Buffer.alloc(1)]))
    const closed = once(child, 'close').then(
      ([code]) => code === 0,
      () => false,
    )
    try {
      yield* child.stdout as AsyncIterable<Buffer>
      if (!(await closed))
        throw new ProblemError('conflict', 'Some of the unsaved files changed or could not be read.')
    } finally {
      child.kill()
    }
  }

  readonly #rootOf: RootOf = async (name) =>
    (await this.#stored?.rootOf(name)) ??
    firstRoot(async (root) => {
      const base = this.#roots.get(root)?.base
      return base && lstat(Buffer.concat([Buffer.from(`${base}/`), decodeName(name)])).catch(() => undefined)
    })
}

async function* entriesIn(
  at: Buffer | string,
  pathOf: (name: string) => Promise<string> | string,
  childrenOnly: boolean,
): AsyncGenerator<UnsavedEntry> {
  await using directory = await Directory.open(at)
  for await (const found of await opendir(directory.at(''), { encoding: 'buffer' as BufferEncoding })) {
    const name = encodeName(found.name)
    const entry = await entryAt(await pathOf(name), directory.at(name))
    if (entry) yield entry
    if (entry?.type === 'directory' && !entry.archive_only && !childrenOnly)
      yield* entriesIn(directory.at(name), (inner) => `${entry.path}/${inner}`, false)
  }
}

async function entryAt(path: string, at: Buffer): Promise<UnsavedEntry | undefined> {
  const found = await examine(path, at, { skipSpecial: true })
  if (!('entry' in found)) {
    if (typeof found.why === 'string') return undefined
    throw new ProblemError('conflict', `Cannot read ${path.slice(0, 200)}: ${found.why.problem}.`)
  }
  const entry = found.entry as UnsavedEntry
  const isArchiveOnly =
    entry.type === 'directory'
      ? path.length > limits.treePath / 8 || path.split('/').length > maxDepth
      : entry.bytes - Number(found.stats.blocks) * 512 > mostHoleBytes
  return isArchiveOnly ? { ...entry, archive_only: true } : entry
}
