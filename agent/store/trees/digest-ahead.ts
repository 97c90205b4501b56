import { execFile } from 'node:child_process'
import { constants } from 'node:fs'
import { open } from 'node:fs/promises'
import { promisify } from 'node:util'
import type { BlockSums } from '../blobs/block-sums.ts'
import { digestFile, digestThreads } from '../blobs/file-digest.ts'

/** Results by inode. A file whose result is undefined must be read again, which then reports the error. */
export type Digests = ReadonlyMap<bigint, Promise<BlockSums | undefined>>

interface Job extends PromiseWithResolvers<BlockSums | undefined> {
  readonly inode: bigint
  readonly file: Buffer
}

/**
 * Starts to hash and flush the large files of a directory on several threads, until `signal` aborts. Sparse files and files
 * with several names are left out. Nothing may write to the directory any more.
 */
export async function digestAhead(directory: string, signal: AbortSignal): Promise<Digests> {
  const words = [directory, '-type', 'f', '-size', '+2M', '-links', '1', '-printf', String.raw`%p\0%i %S\0`]
  const options = { encoding: 'latin1', maxBuffer: 16 * 1024 ** 2, signal } as const
  const { stdout } = await promisify(execFile)('find', words, options)
  const jobs = [...stdout.matchAll(/([^\0]+)\0(\d+) ([^\0]+)\0/gy)]
    .filter(([, , , density = '']) => Number(density.replace(',', '.')) > 0.1)
    .map(([, file = '', inode = '']): Job => ({
      file: Buffer.from(file, 'latin1'),
      inode: BigInt(inode),
      ...Promise.withResolvers(),
    }))
    // A save asks for the results in about this order.
    .sort((a, b) => a.file.compare(b.file))
  const queue = jobs.values()
  const length = Math.min(jobs.length, digestThreads)
  const ended = Promise.allSettled(Array.from({ length }, () => work(queue, signal))).then(() => undefined)
  return new Map(jobs.map(({ inode, promise }) => [inode, Promise.race([promise, ended])]))
}

async function work(queue: Iterable<Job>, signal: AbortSignal): Promise<void> {
  for (const { file, resolve } of queue) {
    await using handle = await open(file, constants.O_RDONLY | constants.O_NOFOLLOW)
    // The thread must stop reading before the descriptor is closed and reused.
    const [digest, flush] = await Promise.allSettled([
      digestFile(handle, Infinity, { signal }),
      handle.sync(),
    ])
    resolve(digest.status === 'fulfilled' && flush.status === 'fulfilled' ? digest.value : undefined)
    signal.throwIfAborted()
  }
}
