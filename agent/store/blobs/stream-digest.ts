import { BlockSums, Digester } from './block-sums.ts'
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

  /** Yields the chunks unchanged, and includes them in the result. */
  async *passing(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      await this.update(chunk)
      yield chunk
    }
  }

  async digest(): Promise<string> {
    return (await this.finish()).sha256
  }

  async finish(): Promise<BlockSums> {
    if (!this.#hasher) {
      const digester = new Digester()
      digester.update(Buffer.concat(this.#batch))
      return digester.finish()
    }
    await this.#flush()
    await this.#hashing
    const { sha256, bytes, sums } = await this.#hasher.call('result', undefined)
    return BlockSums.of(sha256, bytes, sums)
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
