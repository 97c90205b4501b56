import { constants, type Dirent } from 'node:fs'
import { type FileHandle, open, opendir } from 'node:fs/promises'
import { decodeName, encodeName } from '../../../contract/trees/path.ts'

/** A trusted host directory, and a path below it that a task controls. */
export interface Location {
  readonly base: string
  readonly path?: string
}

/**
 * An open directory. Its entries are addressed through `/proc/self/fd`, which works like openat(2): paths may be longer
 * than PATH_MAX, and a running task cannot redirect them by swapping a parent for a symlink.
 */
export class Directory {
  readonly handle: FileHandle
  readonly #prefix: string

  private constructor(handle: FileHandle) {
    this.handle = handle
    this.#prefix = `/proc/self/fd/${handle.fd}/`
  }

  /** Throws if the last component is a symlink or is not a directory. */
  static async open(at: Buffer | string): Promise<Directory> {
    return new Directory(await open(at, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW))
  }

  /** Opens a directory below `base` without following a symlink on the way. `path` has encoded names. */
  static async below({ base, path = '' }: Location): Promise<Directory> {
    let directory = await Directory.open(base)
    for (const name of path.split('/').filter(Boolean)) {
      await using parent = directory
      directory = await Directory.open(parent.at(name))
    }
    return directory
  }

  /** Returns the host path of an entry. It is valid until this directory is closed. */
  at(name: string): Buffer {
    if (!name.includes('%')) return Buffer.from(this.#prefix + name)
    return Buffer.concat([Buffer.from(this.#prefix), decodeName(name)])
  }

  /** Calls `visit` with the encoded name of each entry, in the order of the disk, until it returns false. */
  async list(
    visit: (name: string, entry: Pick<Dirent, 'isFile' | 'isDirectory' | 'isSymbolicLink'>) => boolean,
  ): Promise<void> {
    // Node supports this encoding here, but its types do not say so.
    const options = { encoding: 'buffer' as BufferEncoding, bufferSize: 256 }
    for await (const entry of await opendir(this.at(''), options))
      if (!visit(encodeName(entry.name), entry)) return
  }

  close(): Promise<void> {
    return this.handle.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

/** Whether each encoded name of a path could be that of a file (NAME_MAX, and no NUL). */
export const fitsOnDisk = (path: string): boolean =>
  path
    .split('/')
    .map(decodeName)
    .every((name) => name.length <= 255 && !name.includes(0))
