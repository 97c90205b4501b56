import { createHash } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { rename, rm } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'
import { Exit, exitCode } from '../../failure.ts'

/** Saves a response to a file, which gets its final name only once it is complete and matches the expected SHA-256. */
export async function download(
  response: Response,
  to: string,
  promised: string | undefined,
): Promise<{ path: string; bytes: number; sha256: string }> {
  const hash = createHash('sha256')
  let bytes = 0
  const counted = async function* (source: AsyncIterable<Uint8Array>) {
    for await (const chunk of source) {
      hash.update(chunk)
      bytes += chunk.length
      yield chunk
    }
  }
  const part = `${to}.part`
  try {
    if (!response.body)
      throw new Exit(exitCode.failure, 'error: Download failed: the agent sent an empty response.\n')
    await pipeline(response.body as AsyncIterable<Uint8Array>, counted, createWriteStream(part))
    const sha256 = hash.digest('hex')
    if (promised !== undefined && promised !== sha256)
      throw new Exit(
        exitCode.failure,
        `error: Checksum mismatch: expected SHA-256 ${promised}, but got ${sha256}.\n`,
      )
    await rename(part, to)
    return { path: to, bytes, sha256 }
  } finally {
    await rm(part, { force: true })
  }
}
