import { randomUUID } from 'node:crypto'
import { lstatSync } from 'node:fs'
import { chmod, link, lstat, mkdir, rm, utimes, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { encodeName } from '../../contract/trees/path.ts'
import { makeDirectory } from '../connection/directory.ts'
import { createSymlink, foldedPath, replaceFile, windowsName } from '../../client/transfer/local-files.ts'
import type { Tally } from './tally.ts'
import { readEntries, type TarEntry, toBinary, toBytes } from './tar-format.ts'

export interface Extraction {
  /** The name of the archive's top entry, or `.` for the contents of a directory. */
  readonly top: string
  /** The local path of the top entry. */
  readonly destination: string
  readonly tally: Pick<Tally, 'files' | 'total' | 'add' | 'skip'>
}

type Entry = TarEntry & { readonly content: AsyncIterable<Buffer> }

/**
 * Extracts an untrusted tar stream. If the top entry is a symlink, it creates nothing and returns the link's target.
 *
 * Nothing is written outside the destination: an entry's parent must be a real directory that the archive has already
 * listed, and all else is put in place by a rename, which neither follows a symlink nor replaces a directory.
 */
export async function extract(
  source: AsyncIterable<Buffer>,
  options: Extraction,
): Promise<string | undefined> {
  const extractor = new Extractor(options)
  for await (const entry of readEntries(source)) {
    if (entry.type === 'SymbolicLink' && nameOf(entry) === extractor.top)
      return toBytes(entry.link).toString()
    await extractor.write(entry).catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code === 'ENOSPC') throw error
      options.tally.skip(entry.name.replace(/^\.\//, ''), error)
    })
  }
  await extractor.finish()
  return undefined
}

const nameOf = ({ name }: TarEntry) => name.replace(/\/$/, '')

const savedName = (binary: string) =>
  process.platform === 'win32' ? toBinary(windowsName(encodeName(toBytes(binary)))) : binary

const inodeOf = (binary: string) => lstatSync(toBytes(binary), { bigint: true, throwIfNoEntry: false })?.ino

/** All paths in here are binary strings. */
class Extractor {
  readonly top: string
  readonly #options: Extraction
  /** The local path of each directory, by its name in the archive. */
  readonly #directories = new Map<string, string>()
  /** The saved files, by `foldedPath`. */
  readonly #saved = new Map<string, { name: string; at: string }>()
  readonly #created: { at: string; mode: number; mtime: Date }[] = []
  readonly #temporary = `.submarine-${randomUUID()}`

  constructor(options: Extraction) {
    this.#options = options
    this.top = toBinary(options.top)
  }

  async write(entry: Entry): Promise<void> {
    const name = nameOf(entry)
    if (name === this.top && this.top === '.' && entry.type !== 'Directory')
      throw new Error('It is not a directory.')
    const at = name === this.top ? await this.#topPath(entry) : this.#pathOf(name)
    if (entry.type === 'Directory') return this.#makeDirectory(name, at, entry)
    const other = this.#saved.get(foldedPath(toBytes(at)))
    if (other && other.name !== name && inodeOf(other.at) === inodeOf(at))
      throw new Error(
        `This file system treats ${toBytes(path.posix.basename(other.name)).toString()} as the same name.`,
      )
    const temporary = toBytes(path.join(path.dirname(at), this.#temporary))
    try {
      await this.#create(temporary, entry)
      replaceFile(temporary, toBytes(at))
      this.#saved.set(foldedPath(toBytes(at)), { name, at })
      this.#options.tally.files++
    } finally {
      await rm(temporary, { force: true })
    }
  }

  /** A directory gets its mode and time last, because it may be read-only. */
  async finish(): Promise<void> {
    for (const { at, mode, mtime } of this.#created.toReversed()) {
      await utimes(toBytes(at), mtime, mtime)
      await chmod(toBytes(at), mode & 0o777)
    }
  }

  async #topPath({ type, size }: Entry): Promise<string> {
    const { destination: at, tally } = this.#options
    if (type === 'File') tally.total = size
    await makeDirectory(path.dirname(at))
    return toBinary(at)
  }

  #pathOf(name: string): string {
    const slash = name.lastIndexOf('/')
    const parent = this.#directories.get(name.slice(0, Math.max(0, slash)))
    const own = name.slice(slash + 1)
    if (parent === undefined) throw new Error('The path is outside the copied directories.')
    if (/^\.{0,2}$/.test(own)) throw new Error('The name is not allowed on this system.')
    return path.join(parent, savedName(own))
  }

  async #makeDirectory(name: string, at: string, { mode, mtime }: Entry): Promise<void> {
    const existing = await lstat(toBytes(at)).catch(() => undefined)
    if (existing && !existing.isDirectory())
      throw new Error('A file or symlink with that name already exists.')
    if (!existing) {
      await mkdir(toBytes(at), 0o700)
      this.#created.push({ at, mode, mtime })
    }
    this.#directories.set(name, at)
  }

  async #create(at: Buffer, entry: Entry): Promise<void> {
    if (entry.type === 'SymbolicLink') return createSymlink(toBytes(entry.link), at)
    if (entry.type === 'Link') {
      const original = toBytes(this.#pathOf(entry.link))
      // On macOS, a hard link to a symlink is a link to the file behind it.
      if (!(await lstat(original)).isFile())
        throw new Error('The hard link does not point to a regular file.')
      return link(original, at)
    }
    if (entry.type !== 'File') throw new Error('It is not a file, directory or link.')
    await writeFile(at, this.#counted(entry.content), { flag: 'wx', mode: 0o600 })
    await utimes(at, entry.mtime, entry.mtime)
    await chmod(at, entry.mode & 0o777)
  }

  async *#counted(content: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of content) {
      yield chunk
      this.#options.tally.add(chunk.length)
    }
  }
}
