import type { Readable } from 'node:stream'
import { entries, type ReadEntry } from 'tar'

/**
 * Streams a tar file (plain, gzip or zstd) entry by entry. Content that `take` does not read is skipped, and `seen`
 * receives every raw chunk first. On failure it throws the first error, and leaves the source open so that the caller
 * can still send a response.
 */
export async function readTar(
  source: Readable,
  take: (entry: ReadEntry, content: AsyncIterable<Buffer>) => unknown,
  seen: (chunk: Buffer) => void = () => undefined,
): Promise<void> {
  // Errors surface through the iterator. Later ones must not crash the process.
  source.on('error', () => undefined)
  const chunks = source.iterator({ destroyOnReturn: false }) as AsyncGenerator<Buffer, undefined>
  const next = async () => {
    const result = await chunks.next()
    if (!result.done) seen(result.value)
    return result
  }
  try {
    // This input has no `return`, which would wait for bytes that may never come.
    for await (const entry of entries({ [Symbol.asyncIterator]: () => ({ next }) }, { strict: true }))
      await take(entry, contentOf(entry))
    // The padding after the last entry belongs to the file's digest.
    while (!(await next()).done);
  } finally {
    void chunks.return(undefined)
  }
}

async function* contentOf(entry: ReadEntry): AsyncGenerator<Buffer> {
  if (!entry.size) return
  for await (const part of entry.body) yield Buffer.from(part.buffer, part.byteOffset, part.byteLength)
}

/** Whether the error means that the input is not a tar file or is truncated. */
export function isUnreadable(error: unknown): error is Error {
  const { code, tarCode } = error as { code?: unknown; tarCode?: unknown }
  return (
    error instanceof Error &&
    [code, tarCode].some((one) => typeof one === 'string' && /^(TAR|Z|ZSTD)_/.test(one))
  )
}
