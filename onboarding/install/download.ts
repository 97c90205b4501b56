import { createHash } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { pipeline } from 'node:stream/promises'
import type { Client } from '../../contract/api/client.ts'
import { message } from '../../contract/messages/hosts.ts'
import { HostError } from '../../client/host-error.ts'
import type { Bundle } from './bundle.ts'

/**
 * Saves the cluster's own agent as `file`. The connection authenticates the node, and the ETag of an imported release's
 * archive is its signed digest. Throws ProblemError if the node refuses, and HostError if the transfer fails.
 */
export async function downloadBundle(
  client: Client,
  platform: `linux-${'x64' | 'arm64'}`,
  file: string,
  progress: (bytes: number, total: number | undefined) => void,
): Promise<Bundle> {
  const { body, headers } = await client.raw('agentPackage.download', { params: { platform } })
  const total = Number(headers.get('content-length')) || undefined
  const saved = await saveBundle(body ?? [], file, (bytes) => progress(bytes, total)).catch(
    (error: Error) => {
      throw new HostError('step_failed', message('bundle.downloadFailed', { reason: error.message }))
    },
  )
  const signed = headers.get('etag')
  if (signed !== null && !signed.includes(saved.sha256))
    throw new HostError('step_failed', message('bundle.badDigest'))
  return { ...saved, platform }
}

/** Writes an archive to `file`, and returns its size and digest. */
export async function saveBundle(
  content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  file: string,
  progress?: (bytes: number) => void,
): Promise<Omit<Bundle, 'platform'>> {
  const hash = createHash('sha256')
  let bytes = 0
  async function* counted() {
    for await (const chunk of content) {
      hash.update(chunk)
      bytes += chunk.length
      progress?.(bytes)
      yield chunk
    }
  }
  await pipeline(counted, createWriteStream(file))
  return { file, bytes, sha256: hash.digest('hex') }
}
