import { largestPackedFile } from '../../../contract/trees/entry.ts'
import { type CaptureOptions, needsFlush } from './capture.ts'
import { batched, filesWithoutThread } from './file-threads.ts'
import type { Found } from './walk.ts'

/** Reads and hashes the small files of one save on a worker thread, once there are enough of them to start one. */
export class SmallFileReader {
  readonly #read = batched('read')
  #count = 0

  /** Returns undefined if the file is left to `capture`. */
  async read(
    found: Found,
    options: CaptureOptions,
  ): Promise<{ content: Buffer; sha256: string } | undefined> {
    const { bytes } = found.entry
    if (!bytes || bytes > largestPackedFile) return undefined
    // Hashing this many bytes takes as long as opening a file.
    this.#count += 1 + bytes / 65_536
    if (this.#count <= filesWithoutThread) return undefined
    const { ino, size, mtimeNs, ctimeNs } = found.stats
    const at = found.at.toString('latin1')
    const file = await this.#read({ at, ino, size, mtimeNs, ctimeNs, flush: needsFlush(found, options) })
    return file && { content: Buffer.from(file.content.buffer), sha256: file.sha256 }
  }
}
