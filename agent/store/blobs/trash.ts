import { randomUUID } from 'node:crypto'
import { close, linkSync, openSync, statSync } from 'node:fs'
import { unlink } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { Lane } from '../disk.ts'

/** A file of up to this many bytes is deleted as quickly as it is renamed. */
const smallBytes = 1024 ** 2

/** Frees the blocks of deleted files in the background. That takes about 0.7 s per GiB, and the main thread runs Raft. */
export class Trash {
  readonly #directory: string
  readonly #lane = new Lane()

  /** `directory` must be on the same file system as the files, and be emptied after a crash. */
  constructor(directory: string) {
    this.#directory = directory
  }

  /** Calls `remove`, which deletes or replaces `file` synchronously, while another reference retains the blocks. */
  dispose(file: string, remove: () => void): void {
    const { size = 0 } = statSync(file, { throwIfNoEntry: false }) ?? {}
    // The lane starts its work only after this method has returned.
    if (size > smallBytes) this.#lane.run(this.#hold(file)).catch(() => undefined)
    remove()
  }

  /** Resolves when the space of all files so far is free. */
  emptied(): Promise<void> {
    return this.#lane.run(() => Promise.resolve())
  }

  #hold(file: string): () => Promise<void> {
    const name = path.join(this.#directory, randomUUID())
    try {
      linkSync(file, name)
      return () => unlink(name)
    } catch {
      // A full disk may have no space for another name.
      const fd = openSync(file, 'r')
      return () => promisify(close)(fd)
    }
  }
}
