import { createHash } from 'node:crypto'
import { chmodSync, fchmodSync } from 'node:fs'
import { chmod, link, lstat, mkdir, open, rm, symlink } from 'node:fs/promises'
import path from 'node:path'
import type { Readable } from 'node:stream'
import { diskProblem, writeAll } from '../../store/disk.ts'
import type { Space } from '../../store/store.ts'
import { isUnreadable, readTar } from '../../store/tar.ts'

export interface UnpackLimits {
  readonly files: number
  readonly bytes: number
}

export const defaultUnpackLimits: UnpackLimits = { files: 200_000, bytes: 64 * 1024 ** 3 }

/** Thrown for an invalid archive. A retry cannot help. */
export class BadArchive extends Error {}

/**
 * Unpacks a tar or tar.gz file into a new directory, or leaves nothing. An archive with entries that escape the
 * directory, or with special files, is rejected. One that would fill the disk fails with `disk_low`. Returns the
 * digest of the archive.
 */
export async function unpack(
  source: Readable,
  directory: string,
  space: Pick<Space, 'check'>,
  limits = defaultUnpackLimits,
): Promise<string> {
  await rm(directory, { recursive: true, force: true })
  await mkdir(directory, { recursive: true })
  const hash = createHash('sha256')
  const writer = new EntryWriter(directory, limits, space)
  try {
    await readTar(
      source,
      (entry, content) => writer.write(entry, content),
      (chunk) => hash.update(chunk),
    )
  } catch (error) {
    source.destroy()
    const problem = diskProblem(error)
    await rm(directory, { recursive: true, force: true })
    throw contradicts(problem) ? new BadArchive(problem.message, { cause: problem }) : problem
  }
  // The archive may have had an entry for the folder itself; tasks of any user work in it.
  await chmod(directory, 0o777)
  return hash.digest('hex')
}

/** File system errors that invalid or conflicting entries cause, such as a file that is used as a directory. */
const contradiction = /^(ERR_FS_EISDIR|EISDIR|ENOTDIR|EEXIST|ENAMETOOLONG|EINVAL|ENOENT)$/

const contradicts = (error: unknown): error is Error =>
  isUnreadable(error) ||
  (error instanceof Error && contradiction.test((error as NodeJS.ErrnoException).code ?? ''))

/** Writes the entries of an archive into a directory. Throws BadArchive. */
export class EntryWriter {
  readonly #directory: string
  readonly #checker: EntryChecker
  readonly #space: Pick<Space, 'check'>
  readonly #createdDirectories = new Set<string>()

  constructor(directory: string, limits: UnpackLimits, space: Pick<Space, 'check'>) {
    this.#directory = directory
    this.#checker = new EntryChecker(limits)
    this.#space = space
  }

  async write(entry: ArchiveEntry, content: AsyncIterable<Buffer>): Promise<void> {
    const problem = this.#checker.check(entry)
    if (problem) throw new BadArchive(problem)
    this.#space.check()
    const at = path.join(this.#directory, entry.path)
    await this.#createDirectory(entry.type === 'Directory' ? at : path.dirname(at))
    if (entry.type !== 'Directory') await rm(at, { force: true })
    if (entry.type === 'SymbolicLink') await symlink(entry.linkpath ?? '', at)
    else if (entry.type === 'Link') await this.#link(entry, at)
    else if (entry.type !== 'Directory') await writeFile(entry, content, at, this.#space)
  }

  async #link(entry: ArchiveEntry, at: string): Promise<void> {
    const target = path.join(this.#directory, entry.linkpath ?? '')
    if ((await lstat(target)).isDirectory())
      throw new BadArchive(`the hard link ${JSON.stringify(entry.path.slice(0, 200))} points to a directory`)
    await link(target, at)
  }

  async #createDirectory(directory: string): Promise<void> {
    if (this.#createdDirectories.has(directory)) return
    const first = await mkdir(directory, { recursive: true })
    // The service's umask would hide the files from the user of an image that copies them.
    if (first) for (let at = directory; at.length >= first.length; at = path.dirname(at)) chmodSync(at, 0o755)
    this.#createdDirectories.add(directory)
  }
}

async function writeFile(
  entry: ArchiveEntry,
  content: AsyncIterable<Buffer>,
  at: string,
  space: Pick<Space, 'check'>,
): Promise<void> {
  await using file = await open(at, 'wx', 0o600)
  try {
    // Drop the set-user-ID bit and the archive's owner, and make the file readable by any container user.
    fchmodSync(file.fd, ((entry.mode ?? 0) & 0o755) | 0o644)
    for await (const chunk of content) {
      space.check()
      await writeAll(file, chunk, null)
    }
  } catch (error) {
    // A caller that goes on with other entries must not take a truncated file for the real one.
    await rm(at)
    throw error
  }
  if (entry.mtime) await file.utimes(entry.mtime, entry.mtime)
}

export interface ArchiveEntry {
  readonly path: string
  readonly type: string
  readonly size: number
  readonly linkpath?: string | undefined
  readonly mode?: number | undefined
  readonly mtime?: Date | undefined
}

const fileTypes = new Set(['File', 'OldFile', 'ContiguousFile'])

/** Validates the entries of an archive, in order. */
export class EntryChecker {
  readonly #limits: UnpackLimits
  readonly #links = new Set<string>()
  #files = 0
  #bytes = 0

  constructor(limits: UnpackLimits) {
    this.#limits = limits
  }

  /** Returns why an entry is rejected, or undefined if it is valid. */
  check(entry: ArchiveEntry): string | undefined {
    const shown = JSON.stringify(entry.path.slice(0, 200))
    const at = inside(entry.path)
    if (at === undefined) return `the entry ${shown} points outside the code directory`
    if (at === '.' && entry.type !== 'Directory')
      return `the entry ${shown} would replace the code directory with a file or link`
    if (this.#throughLink(at)) return `the entry ${shown} is inside a symlink of the same archive`
    this.#files++
    this.#bytes += entry.size
    if (this.#files > this.#limits.files) return `the archive has more than ${this.#limits.files} files`
    if (this.#bytes > this.#limits.bytes)
      return `the archive unpacks to more than ${this.#limits.bytes} bytes`
    if (fileTypes.has(entry.type) || entry.type === 'Directory') return undefined
    if (entry.type === 'SymbolicLink') return this.#symbolic(at, entry.linkpath ?? '', shown)
    if (entry.type === 'Link') return this.#hard(entry.linkpath ?? '', shown)
    return `the entry ${shown} is not a file, directory or link (${entry.type})`
  }

  /**
   * A symlink's target may have ".." only at its beginning, because "a/.." can lead elsewhere if "a" is a symlink.
   * Any symlinks in the rest of the target pass this same check.
   */
  #symbolic(at: string, target: string, shown: string): string | undefined {
    const parts = target.split('/')
    const climbs = parts.findIndex((part) => part !== '..')
    const later = climbs < 0 ? [] : parts.slice(climbs)
    const depth = at.split('/').length - 1
    const up = climbs < 0 ? parts.length : climbs
    if (target === '' || target.startsWith('/') || later.includes('..') || up > depth)
      return `the link ${shown} points outside the code directory`
    this.#links.add(at)
    return undefined
  }

  /** A hard link to a symlink is rejected, because the symlink's relative target would resolve differently there. */
  #hard(target: string, shown: string): string | undefined {
    const at = inside(target)
    return at === undefined || this.#throughLink(at)
      ? `the link ${shown} points outside the code directory`
      : undefined
  }

  /** Returns whether the path or one of its parents is a symlink. */
  #throughLink(at: string): boolean {
    if (this.#links.size === 0) return false
    const parts = at.split('/')
    return parts.some((_, i) => this.#links.has(parts.slice(0, i + 1).join('/')))
  }
}

/** Returns the normalized relative path, or undefined if it is absolute or contains ".." or NUL. */
function inside(entry: string): string | undefined {
  if (entry.startsWith('/') || entry.includes('\0') || entry.split('/').includes('..')) return undefined
  return path.posix.normalize(entry).replace(/\/$/, '')
}
