import type { FileHandle } from 'node:fs/promises'
import { readBlocks, SparseWriter } from './disk.ts'
import { copyRange } from './system-calls.ts'

const stepBytes = 16 * 1024 ** 2

/**
 * Copies the first `bytes` of a file, or all of a shorter one, into an empty file. The kernel does the work if it can.
 * `onStep` gets the number of further bytes, and can throw to stop the copy.
 */
export async function copyContent(
  from: FileHandle,
  to: FileHandle,
  bytes: number,
  onStep: (bytes: number) => unknown,
): Promise<void> {
  // The kernel would fill the holes.
  const isSparse = (await from.stat()).blocks * 512 < 0.9 * bytes
  for (let at = 0; at < bytes;) {
    const length = Math.min(stepBytes, bytes - at)
    const copied = isSparse ? 0 : await copyRange(from, to, at, length)
    if (!copied) {
      const writer = new SparseWriter(to, at)
      for await (const block of readBlocks(from, at, at + length)) await writer.write(block)
      await writer.end()
    }
    at += copied || length
    await onStep(copied || length)
  }
}
