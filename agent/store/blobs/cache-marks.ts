import { existsSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { opendir } from 'node:fs/promises'
import path from 'node:path'

/**
 * Marks the blobs that were fetched for the node's cache, and that no lease has named since. They are no replicas, so the
 * cache can evict them without a leader. A mark is a file that is not empty: version 0.4 has left empty ones.
 */
export class CacheMarks {
  readonly #directory: string

  constructor(directory: string) {
    this.#directory = directory
  }

  has(sha256: string): boolean {
    return !!statSync(this.#path(sha256), { throwIfNoEntry: false })?.size
  }

  add(sha256: string): void {
    writeFileSync(this.#path(sha256), '', { mode: 0o600 })
    // A sparse file has no block, so deleting it does not wait for the disk.
    truncateSync(this.#path(sha256), 1)
  }

  delete(sha256: string): void {
    if (existsSync(this.#path(sha256))) rmSync(this.#path(sha256))
  }

  /** Yields the digests that may have a mark. */
  async *candidates(): AsyncGenerator<string> {
    for await (const { name } of await opendir(this.#directory, { bufferSize: 256 }))
      if (name.endsWith('.used')) yield path.basename(name, '.used')
  }

  #path(sha256: string): string {
    return path.join(this.#directory, `${path.basename(sha256)}.used`)
  }
}
