// The worker thread of digest-ahead.ts. It imports nothing of the agent, so that it starts quickly and stays small.
import { createHash } from 'node:crypto'
import { readSync } from 'node:fs'
import { parentPort, workerData } from 'node:worker_threads'
import { crc32 } from 'node:zlib'

export interface Digest {
  readonly sha256: string
  readonly bytes: number
  /** The CRC-32 of each block. */
  readonly sums: readonly number[]
}

const block = Buffer.allocUnsafe(workerData as number)

parentPort?.on('message', (fd: number) => {
  const [hash, sums] = [createHash('sha256'), [] as number[]]
  let bytes = 0
  for (let length = block.length; length === block.length; bytes += length) {
    length = readSync(fd, block, 0, block.length, bytes)
    hash.update(block.subarray(0, length))
    if (length) sums.push(crc32(block.subarray(0, length)))
  }
  parentPort?.postMessage({ sha256: hash.digest('hex'), bytes, sums } satisfies Digest)
})
