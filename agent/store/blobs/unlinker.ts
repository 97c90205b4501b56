import { randomUUID } from 'node:crypto'
import { close, linkSync, openSync, statSync } from 'node:fs'
import { unlink } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { Lane } from '../disk.ts'

/** A larger file gets a second name, because a child process could inherit its descriptor and be the last to close it. */
const smallBytes = 1024 ** 2
const maxOpenFiles = 256

/**
 * Frees the blocks of deleted files in the background, because the main thread runs Raft. That takes about 0.7 s per GiB,
 * and even a small file can wait for a busy disk.
 */
export class Unlinker {
  readonly #directory: string
  readonly #lane = new Lane()
  #openFiles = 0

  /** `directory` must be on the same file system as the files, and be emptied after a crash. */
  constructor(directory: string) {
    this.#directory = directory
  }

  /** Calls `remove`, which deletes or replaces `file` synchronously, while another reference retains the blocks. */
  dispose(file: string, remove: () => void): void {
    const { size = 0, blocks = 0 } = statSync(file, { throwIfNoEntry: false }) ?? {}
    // The lane starts its work only after this method has returned.
    if (blocks > 0) this.#lane.run(this.#hold(file, size)).catch(() => undefined)
    remove()
  }

  /** Resolves when the space of all files so far is free. */
  idle(): Promise<void> {
    return this.#lane.run(() => Promise.resolve())
  }

  #hold(file: string, size: number): () => Promise<void> {
    const mayOpen = this.#openFiles < maxOpenFiles
    if (mayOpen && size <= smallBytes) return this.#open(file)
    const name = path.join(this.#directory, randomUUID())
    try {
      linkSync(file, name)
      return () => unlink(name)
    } catch {
      // A full disk may have no space for another name.
      return mayOpen ? this.#open(file) : () => Promise.resolve()
    }
  }

  #open(file: string): () => Promise<void> {
    const fd = openSync(file, 'r')
    this.#openFiles++
    return () => promisify(close)(fd).finally(() => this.#openFiles--)
  }
}
