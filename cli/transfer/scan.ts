import { type Dirent, lstatSync, readdirSync, readlinkSync, type Stats } from 'node:fs'
import path from 'node:path'
import { getSystemErrorMessage } from 'node:util'
import type { TreeEntry } from '../../contract/trees/entry.ts'
import { encodeName } from '../../contract/trees/path.ts'
import { checkTreeSize } from '../../contract/trees/upload.ts'
import { UsageError } from '../failure.ts'
import { plain } from '../output/table.ts'

const isWindows = process.platform === 'win32'
const separator = Buffer.from(path.sep)
/** The coarsest timestamps in use, those of FAT, in milliseconds. */
const timestampStepMs = 2000

/** An entry of a local directory. */
export interface LocalEntry extends TreeEntry {
  /** The absolute path. */
  readonly location: Buffer
  /** Set if the content is the `bytes` at this offset of `location`. The entry's other fields are then final. */
  readonly offset?: number
  /** Changes whenever the file does. Absent if the file is so new that another write might not change it. */
  stamp?: string | undefined
  /** The content of a file that is not on disk. */
  readonly content?: Buffer<ArrayBuffer>
}

/** Chooses the entries of one directory. Paths are plain text, relative to the root and with "/" between parts. */
export interface ScanFilter {
  /** Returns the filter for the entries of a directory, which is "" or ends in "/". */
  enter(directory: string, children: readonly Dirent<Buffer>[]): ScanFilter
  accepts(path: string, child: Dirent<Buffer>): boolean
}

/**
 * Yields the files, directories and symlinks below `root`, ordered by `comparePaths`. The calls are synchronous,
 * which is several times faster for many small files. Throws UsageError if a path cannot be read.
 */
export function* scanDirectory(root: string, filter?: ScanFilter): Generator<LocalEntry> {
  let count = 0
  function* below(location: Buffer, prefix: string, text: string, outer?: ScanFilter): Generator<LocalEntry> {
    const children = reading(prefix || root, () =>
      readdirSync(location, { withFileTypes: true, encoding: 'buffer' }),
    )
    const inner = outer?.enter(text, children)
    const named = children.map((child) => ({ child, name: encodeName(child.name) }))
    for (const { child, name } of named.sort((a, b) => (a.name < b.name ? -1 : 1))) {
      const childText = text + (name.includes('%') ? child.name.toString() : name)
      if (inner && !inner.accepts(childText, child)) continue
      const entry = entryAt(Buffer.concat([location, child.name]), prefix + name)
      if (!entry) continue
      checkTreeSize(++count, 0)
      yield entry
      if (entry.type === 'directory')
        yield* below(Buffer.concat([entry.location, separator]), `${entry.path}/`, `${childText}/`, inner)
    }
  }
  yield* below(Buffer.from(path.join(root, path.sep)), '', '', filter)
}

/** Returns undefined for a special file, or if the path was deleted in the meantime. */
function entryAt(location: Buffer, at: string): LocalEntry | undefined {
  return reading(at, (): LocalEntry | undefined => {
    const stats = lstatSync(location, { throwIfNoEntry: false })
    if (!stats) return undefined
    const { mode, mtime_us, stamp } = metadataOf(stats)
    if (stats.isFile()) return { path: at, type: 'file', mode, mtime_us, bytes: stats.size, location, stamp }
    if (stats.isDirectory()) return { path: at, type: 'directory', mode, mtime_us, bytes: 0, location }
    if (!stats.isSymbolicLink()) return undefined
    const target = encodeName(
      isWindows ? readlinkSync(location).replaceAll('\\', '/') : readlinkSync(location, 'buffer'),
    )
    return { path: at, type: 'symlink', mode: 0o777, mtime_us, bytes: 0, target, location }
  })
}

export const stampOf = ({ size, mtimeMs, ctimeMs, ino }: Stats): string =>
  `${size} ${mtimeMs} ${ctimeMs} ${ino}`

export function metadataOf(stats: Stats): Pick<LocalEntry, 'mode' | 'mtime_us' | 'stamp'> {
  const now = Date.now()
  const isNew = Math.min(Math.abs(now - stats.mtimeMs), Math.abs(now - stats.ctimeMs)) <= timestampStepMs
  return {
    // Windows has no executable bit. As in `docker build`, every file gets one, so that scripts can run.
    mode: isWindows ? 0o755 : stats.mode & 0o777,
    mtime_us: Math.floor(stats.mtimeMs * 1000),
    stamp: isNew ? undefined : stampOf(stats),
  }
}

/** Runs a file system call, and turns its error into a UsageError that names the path. */
export function reading<T>(at: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    const { errno } = error as NodeJS.ErrnoException
    if (errno === undefined) throw error
    throw new UsageError(
      `Cannot read ${plain(at)}: ${getSystemErrorMessage(errno)}.`,
      'Make the path readable, or list it in .submarineignore.',
    )
  }
}
