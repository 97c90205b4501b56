import type { Image } from '../cluster/images.ts'
import type { Client } from './client.ts'
import { ProblemError } from './problem.ts'

/** Small enough that sending one again after an error costs little. */
export const imagePartBytes = 8 * 1024 ** 2
const sampleBytes = 1024 ** 2
const mostRestarts = 3

/** The parts of a Blob that an upload needs. */
export interface ImageFile {
  readonly size: number
  slice(start: number, end: number): Blob
}

/** Returns the same upload ID for the same file, so that a later attempt continues. `modified` is in ms. */
export async function imageUploadId(file: ImageFile, modified: number): Promise<string> {
  const sample = new Blob([
    `${file.size} ${modified} `,
    file.slice(0, sampleBytes),
    file.slice(Math.max(0, file.size - sampleBytes), file.size),
  ])
  const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', await sample.arrayBuffer()))
  return Array.from(digest, (byte) => byte.toString(16).padStart(2, '0')).join('')
}

export interface ImageUploadOptions {
  /** From `imageUploadId`. */
  readonly id: string
  readonly name?: string | undefined
  /** Called with the number of bytes that the agent has. After the last byte, the agent unpacks and replicates. */
  readonly onProgress: (bytes: number) => void
  /** Called when the agent has lost bytes that it had, so that they are sent again. */
  readonly onRestart: () => void
}

/** Sends the parts of an archive that the agent lacks, and imports it. Throws ProblemError. */
export async function uploadImage(
  client: Client,
  file: ImageFile,
  options: ImageUploadOptions,
): Promise<Image[]> {
  if (file.size === 0) throw new ProblemError('invalid_request', 'Invalid image archive: the file is empty.')
  const params = { upload: options.id }
  let received = 0
  let restarts = 0
  const note = (bytes: number) => {
    if (bytes < received && ++restarts > mostRestarts)
      throw new ProblemError('conflict', 'The agent has lost the upload several times.', {
        hint: 'Import fewer images at a time, and make sure that all requests reach the same node.',
      })
    if (bytes < received) options.onRestart()
    options.onProgress((received = bytes))
  }
  for (;;) {
    // The first request checks the name and the size before anything is sent.
    const body = { name: options.name, bytes: file.size }
    const { bytes, items } = await client.call('imageUploads.import', { params, body })
    if (items) return items
    note(bytes)
    while (received < file.size) {
      const part = file.slice(received, received + imagePartBytes)
      const response = await client.raw('imageUploads.write', { params, query: { offset: received } }, part)
      note(((await response.json()) as { bytes: number }).bytes)
    }
  }
}
