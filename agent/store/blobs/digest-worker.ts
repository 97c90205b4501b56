// The worker thread of file-digest.ts.
import { readSync } from 'node:fs'
import { blockBytes, BlockHash, matches, type Span } from './block-hash.ts'
import { serveObjects } from './thread-pool.ts'

const buffer = Buffer.allocUnsafe(blockBytes)
const blockAt = ({ fd, end }: Span, at: number) =>
  buffer.subarray(0, readSync(fd, buffer, 0, Math.min(blockBytes, end - at), at))

export class FileHasher {
  readonly #hash = new BlockHash()

  /** Adds a span to the digest. Returns its end, or the end of the file if that comes first. */
  update(span: Span): number {
    let at = span.start
    for (let block = blockAt(span, at); block.length; block = blockAt(span, (at += block.length)))
      this.#hash.update(block)
    return at
  }

  add(data: Uint8Array): void {
    this.#hash.update(Buffer.from(data.buffer, data.byteOffset, data.length))
  }

  result() {
    return this.#hash.result()
  }

  /** Returns the offset of the first block that is damaged or incomplete, or else the end of the span. */
  verify(span: Span): number {
    for (let at = span.start; at < span.end; at += blockBytes)
      if (!matches(span, at, blockAt(span, at))) return at
    return span.end
  }
}

serveObjects(() => new FileHasher())
