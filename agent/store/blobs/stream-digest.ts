import { createHash } from 'node:crypto'
import type { FileHasher } from './digest-worker.ts'
import { threads } from './file-digest.ts'
import type { Remote } from './thread-pool.ts'

const batchBytes = 1024 ** 2

/** The SHA-256 of content that is not in a local file. Content of 1 MiB or more is hashed on a worker thread. */
export class StreamDigest {
  #hasher: Remote<FileHasher> | undefined
  #batch: Uint8Array[] = []
  #bytes = 0
  #isDisposed = false
  #hashing = Promise.resolve()

  /** Calls must not overlap, and a chunk must not change afterwards. */
  async update(chunk: Uint8Array): Promise<void> {
    this.#batch.push(chunk)
    if ((this.#bytes += chunk.length) >= batchBytes) await this.#flush()
  }

  async digest(): Promise<string> {
    if (!this.#hasher)
      return this.#batch.reduce((hash, one) => hash.update(one), createHash('sha256')).digest('hex')
    await this.#flush()
    await this.#hashing
    return (await this.#hasher.call('result', undefined)).sha256
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true
    this.#hasher?.close()
  }

  async #flush(): Promise<void> {
    const data = Buffer.concat(this.#batch.splice(0))
    this.#bytes = 0
    await this.#hashing
    if (this.#isDisposed) return
    this.#hashing = (this.#hasher ??= threads.open()).call('add', data)
    this.#hashing.catch(() => undefined)
  }
}
