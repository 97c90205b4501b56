// Hashes files on worker threads, because the main thread runs Raft.
import type { FileHandle } from 'node:fs/promises'
import { availableParallelism } from 'node:os'
import { shippedFiles } from '../../daemon/shipped-files.ts'
import { hasCode, Lane } from '../disk.ts'
import { BlockSums, Damaged } from './block-sums.ts'
import type { FileHasher } from './digest-worker.ts'
import { type Remote, ThreadPool } from './thread-pool.ts'

export interface DigestOptions {
  readonly signal?: AbortSignal | undefined
  /** Called with the number of further bytes that were read. A returned promise delays the reading. */
  readonly onProgress?: ((bytes: number) => unknown) | undefined
}

export const digestThreads = Math.min(4, availableParallelism())
export const threads = new ThreadPool<FileHasher>(shippedFiles.digestWorker, digestThreads)
/** Files take turns on a thread in steps of this size. */
const stepBytes = 16 * 1024 ** 2

/** The digest and block sums of a file, which may still be growing. It ends with `finish` or `close`. */
export class FileDigest {
  readonly #lane = new Lane()
  #hasher: Remote<FileHasher> | undefined
  #at = 0

  /**
   * Includes the bytes up to the offset `until`, or to the end of the file. Calls may overlap. The handle must be
   * readable, and stay open until the call has settled.
   */
  extend(handle: FileHandle, until: number, { signal, onProgress }: DigestOptions = {}): Promise<void> {
    const hasher = (this.#hasher ??= threads.open())
    return this.#lane.run(async () => {
      while (this.#at < until) {
        signal?.throwIfAborted()
        const start = this.#at
        const end = Math.min(until, this.#at + stepBytes)
        this.#at = await hasher.call('update', { fd: handle.fd, start, end })
        await onProgress?.(this.#at - start)
        if (this.#at < end) return
      }
    })
  }

  async finish(): Promise<BlockSums> {
    const hasher = (this.#hasher ??= threads.open())
    const result = this.#lane.run(() => hasher.call('result', undefined))
    const { sha256, bytes, sums } = await result.finally(() => this.close())
    return BlockSums.of(sha256, bytes, sums)
  }

  close(): void {
    this.#hasher?.close()
  }

  /** Also waits until the thread has stopped reading. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
    await this.#lane.run(() => Promise.resolve())
  }
}

/** Hashes the first `bytes` of a file, or all of it if it is shorter. */
export async function digestFile(
  handle: FileHandle,
  bytes: number,
  options?: DigestOptions,
): Promise<BlockSums> {
  await using digest = new FileDigest()
  await digest.extend(handle, bytes, options)
  return await digest.finish()
}

/** Returns how many bytes at the start of a file match the block sums. */
export async function intactBytes(
  handle: FileHandle,
  sums: BlockSums,
  signal?: AbortSignal,
): Promise<number> {
  const hasher = threads.open()
  let at = 0
  try {
    for (let end = 0; at === end && at < sums.bytes;) {
      signal?.throwIfAborted()
      end = Math.min(sums.bytes, at + stepBytes)
      at = await hasher.call('verify', { fd: handle.fd, start: at, end, sums: sums.between(at, end) })
    }
  } catch (error) {
    if (!hasCode(error, 'EIO')) throw error
  } finally {
    hasher.close()
  }
  return at
}

/** Throws Damaged unless a file has this size and these block sums. It is about ten times as fast as hashing. */
export async function verifyFile(handle: FileHandle, sums: BlockSums, signal?: AbortSignal): Promise<void> {
  const { size } = await handle.stat()
  if (size !== sums.bytes || (await intactBytes(handle, sums, signal)) < size)
    throw new Damaged(`File ${sums.sha256}`)
}
