// Worker threads use this module. It imports nothing of the agent, so that they start quickly and stay small.
import { createHash } from 'node:crypto'
import { crc32 } from 'node:zlib'

export const blockBytes = 256 * 1024

/** Computes the SHA-256 of a file and the CRC-32 of each block in one pass. */
export class BlockHash {
  readonly #hash = createHash('sha256')
  readonly #sums: number[] = []
  #bytes = 0

  update(chunk: Buffer): void {
    this.#hash.update(chunk)
    for (let at = 0; at < chunk.length;) {
      const block = Math.floor(this.#bytes / blockBytes)
      const piece = chunk.subarray(at, (at += blockBytes - (this.#bytes % blockBytes)))
      this.#sums[block] = crc32(piece, this.#sums[block])
      this.#bytes += piece.length
    }
  }

  result(): { sha256: string; bytes: number; sums: number[] } {
    return { sha256: this.#hash.digest('hex'), bytes: this.#bytes, sums: this.#sums }
  }
}

/** A part of an open file, from `start` up to but excluding `end`. */
export interface Span {
  readonly fd: number
  readonly start: number
  readonly end: number
  /** The CRC-32 of each of its blocks, if known. The span then starts at a block boundary. */
  readonly sums?: readonly number[] | undefined
}

/** Whether `block` may be the content of a span at the file offset `at`. */
export const matches = ({ start, end, sums }: Span, at: number, block: Buffer): boolean =>
  block.length === Math.min(blockBytes, end - at) &&
  (!sums || crc32(block) === sums[(at - start) / blockBytes])
