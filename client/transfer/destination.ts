import { hash } from 'node:crypto'
import { chmodSync, lstatSync, lutimesSync, mkdirSync, readdirSync, rmSync, unlinkSync } from 'node:fs'
import path from 'node:path'
import { isInside } from '../../contract/grammar/text.ts'
import type { TreeEntry } from '../../contract/trees/entry.ts'
import { decodeName, nameOf, parentOf } from '../../contract/trees/path.ts'
import { createSymlink, foldedPath, NotSaved, replaceFile, windowsName } from './local-files.ts'
import { type Advance, digestOf } from './part-file.ts'

type Entry = Omit<TreeEntry, 'parts'>

const statOf = (file: Buffer) => lstatSync(file, { throwIfNoEntry: false })
/** NTFS has inode numbers that are too large for a number to be exact, so the name is part of the key. */
const identityOf = (file: Buffer, inode: number) => `${inode} ${foldedPath(file)}`

/**
 * Writes the entries of a tree below a directory. Names are untrusted, so every parent is checked to be a real
 * directory. Directories are never replaced, so a check stays valid. Methods throw NotSaved or a file system error.
 */
export class Destination {
  readonly #root: Buffer
  readonly #directories = new Set([''])
  /** Saved paths by `identityOf`. They reveal two names that are one file on this file system. */
  readonly #saved = new Map<string, string>()
  readonly #oldParts = new Map<string, string[]>()

  constructor(root: string) {
    this.#root = Buffer.from(path.join(root, path.sep))
  }

  /** Creates a directory and its parents. `finishDirectory` sets the final mode. */
  createDirectory(at: string): void {
    if (this.#directories.has(at)) return
    const directory = this.#locate(at)
    const found = statOf(directory)
    if (!found) mkdirSync(directory)
    else if (!found.isDirectory())
      throw new NotSaved(`${at} already exists as a ${found.isSymbolicLink() ? 'symlink' : 'file'}`)
    // An earlier download may have left it read-only.
    else if ((found.mode & 0o700) !== 0o700) chmodSync(directory, found.mode | 0o700)
    this.#directories.add(at)
  }

  /** Sets the mode and time of a directory. Call it after its contents are complete. */
  finishDirectory(entry: Entry): void {
    if (this.#directories.has(entry.path)) this.#finish(entry, this.#locate(entry.path))
  }

  /** Returns whether the file already has this content, and if so corrects its mode and time. */
  async hasFile(entry: Entry, advance: Advance): Promise<boolean> {
    const file = this.#locate(entry.path)
    const found = this.#replaceable(entry, file)
    if (!found?.isFile() || found.size !== entry.bytes || !(found.mode & 0o400)) return false
    // An unsaved file has no digest, so its size and time decide, as in rsync.
    const isSame = entry.sha256
      ? (await digestOf(file, advance)) === entry.sha256
      : Math.abs(found.mtimeMs * 1000 - entry.mtime_us) < 2
    if (!isSame) return false
    this.#finish(entry, file)
    return true
  }

  /** Returns the temporary path of an entry. It includes the digest, so that only the same version is resumed. */
  partOf(entry: Entry): Buffer {
    const directory = parentOf(entry.path)
    const sibling = (name: string) => this.#locate(directory ? `${directory}/${name}` : name)
    const prefix = `.submarine-${hash('sha256', entry.path).slice(0, 16)}-`
    const name = `${prefix}${entry.sha256?.slice(0, 12) ?? (entry.type === 'file' ? hash('sha256', `${entry.bytes} ${entry.mtime_us}`).slice(0, 12) : 'link')}.part`
    const part = sibling(name)
    for (const old of this.#partsIn(directory, sibling('x').subarray(0, -1)))
      if (old.startsWith(prefix) && old !== name && statOf(sibling(old))) unlinkSync(sibling(old))
    // An earlier download may have planted a symlink here, and Windows has no O_NOFOLLOW.
    if (statOf(part)?.isFile() === false) unlinkSync(part)
    return part
  }

  /** Moves a complete temporary file into place. */
  commit(entry: Entry, part: Buffer): void {
    const file = this.#locate(entry.path)
    try {
      this.#replaceable(entry, file)
      this.#finish(entry, part)
      replaceFile(part, file)
    } catch (error) {
      rmSync(part, { force: true })
      throw error
    }
  }

  createSymlink(entry: Entry): void {
    const part = this.partOf(entry)
    const target = Buffer.from(decodeName(entry.target ?? ''))
    if (target.includes(0)) throw new NotSaved('the target of the symlink is not valid')
    createSymlink(target, part)
    this.commit(entry, part)
  }

  /** Returns the local path of an entry, and creates its parents. */
  #locate(at: string): Buffer {
    if (!isInside(at) || /\0|%00/.test(at))
      throw new NotSaved('the path leads outside the download directory')
    this.createDirectory(parentOf(at))
    const local =
      process.platform === 'win32' ? Buffer.from(at.split('/').map(windowsName).join('\\')) : decodeName(at)
    return Buffer.concat([this.#root, local])
  }

  #partsIn(directory: string, local: Buffer): string[] {
    const names =
      this.#oldParts.get(directory) ?? readdirSync(local).filter((name) => name.startsWith('.submarine-'))
    this.#oldParts.set(directory, names)
    return names
  }

  #replaceable(entry: Entry, file: Buffer) {
    const found = statOf(file)
    if (found?.isDirectory()) throw new NotSaved('a directory with this name already exists')
    const other = found && this.#saved.get(identityOf(file, found.ino))
    if (other !== undefined && other !== entry.path)
      throw new NotSaved(`this file system treats ${nameOf(other)} as the same name`)
    return found
  }

  #finish({ path: at, type, mode, mtime_us }: Entry, file: Buffer): void {
    // Adding 0.5 µs prevents rounding down. Pass a string, because Node replaces a negative number with the current time.
    const time = String((mtime_us + 0.5) / 1e6)
    try {
      lutimesSync(file, time, time)
      // Another user's setuid program must not run as the user who downloads it.
      if (type !== 'symlink') chmodSync(file, mode & 0o777)
    } catch (error) {
      // Some file systems, such as FAT and SMB shares, have no modes. The content still matters.
      if (!['EPERM', 'ENOTSUP', 'EINVAL'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
    }
    this.#saved.set(identityOf(this.#locate(at), lstatSync(file).ino), at)
  }
}
