import { closeSync, openSync, readSync, statSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { createClient } from '../../contract/api/client.ts'
import {
  type ImageFile,
  imagePartBytes,
  imageUploadId,
  uploadImage,
} from '../../contract/api/image-upload.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import type { Image } from '../../contract/cluster/images.ts'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import { UsageError } from '../failure.ts'
import { ProgressLine } from '../output/progress.ts'
import type { Terminal } from '../terminal.ts'
import type { Transport } from '../../client/transport.ts'

/** How long the agent that has the upload is waited for, in ms. */
const uploadTimeoutMs = 60_000
const probeMs = 3000
const unpacking = 'Upload complete. Unpacking the image and storing a replica …'

/** Opens a file, or a part of it. Node's `openAsBlob` reports a wrong size from 4 GiB on. */
export function openImageFile(path: string, part?: { offset?: number; bytes: number }): ImageFile {
  const size = part?.bytes ?? statSync(path).size
  function slice(start: number, end: number): Blob {
    const fd = openSync(path, 'r')
    const buffer = Buffer.alloc(Math.min(end, size) - start)
    try {
      if (readSync(fd, buffer, { position: (part?.offset ?? 0) + start }) === buffer.length)
        return new Blob([buffer])
      throw new UsageError(`${path} changed during the upload.`)
    } finally {
      closeSync(fd)
    }
  }
  return { size, slice }
}

/**
 * Imports an archive through one agent, continuing an earlier upload of the same file. Shows progress on stderr.
 * `part` selects an archive inside the file.
 */
export async function importImageFile(
  terminal: Terminal,
  transport: Transport,
  path: string,
  name: string | undefined,
  part?: { offset?: number; bytes: number },
): Promise<Image[]> {
  const file = openImageFile(path, part)
  const id = await imageUploadId(file, (await stat(path)).mtimeMs)
  let line = new ProgressLine(terminal, 'Uploading')
  const printLine = (text: string) => {
    line.clear()
    terminal.err(`${text}\n`)
    line = new ProgressLine(terminal, 'Uploading')
  }
  let isSent = false
  const onProgress = (bytes: number) => {
    if (bytes < file.size) line.update(bytes, file.size)
    else if (!isSent) printLine(unpacking)
    isSent = bytes >= file.size
  }
  const onRestart = () => printLine('The agent has lost the upload. Sending it again.')
  const options = { id, name, onProgress, onRestart }
  // A small file is not worth looking for on other agents.
  if (file.size <= imagePartBytes) return uploadImage(createClient(transport.send), file, options)
  try {
    for (let lost: string | undefined; ;) {
      const { origin, bytes } = await agentWithMost(transport, id)
      if (lost && !bytes) printLine(`${lost} is not responding. Starting the upload again on ${origin}.`)
      if (bytes) printLine(`Resuming the upload at ${formatBytes(bytes)} of ${formatBytes(file.size)}.`)
      try {
        return await uploadImage(createClient(transport.sendTo(origin, uploadTimeoutMs)), file, options)
      } catch (error) {
        if (!(error instanceof ProblemError) || error.code !== 'no_leader') throw error
        const hint = 'Run the command again to resume the upload.'
        if (lost) throw new ProblemError(error.code, error.message, { hint })
        lost = origin
      }
    }
  } finally {
    line.clear()
  }
}

/** Imports the archive on stdin in one request, which needs no local disk space but cannot be resumed. */
export async function importImageStream(
  terminal: Terminal,
  transport: Transport,
  name: string | undefined,
): Promise<Image[]> {
  const chunks: AsyncIterator<Buffer, unknown> = terminal.stdin[Symbol.asyncIterator]()
  // `docker save` can take minutes to begin, and the agent would end a request that is idle for so long.
  const first = terminal.stdin.isTTY ? undefined : await chunks.next()
  if (!first || first.done)
    throw new UsageError('No image archive on stdin.', 'Run `docker save IMAGE | submarine image import -`.')
  const line = new ProgressLine(terminal, 'Uploading')
  async function* content(next: IteratorResult<Buffer, unknown>) {
    for (let bytes = 0; !next.done; next = await chunks.next()) {
      line.update((bytes += next.value.length))
      yield next.value
    }
    line.clear()
    terminal.err(`${unpacking}\n`)
  }
  try {
    const body = Readable.toWeb(Readable.from(content(first))) as ReadableStream<Uint8Array>
    const response = await createClient(transport.send).raw('images.import', { query: { name } }, body)
    return ((await response.json()) as { items: Image[] }).items
  } finally {
    line.clear()
    terminal.stdin.destroy()
  }
}

/** Returns the responding agent that has the largest part of an upload. */
async function agentWithMost(
  transport: Transport,
  upload: string,
): Promise<{ origin: string; bytes: number }> {
  const ask = async (origin: string) => {
    const client = createClient(transport.sendTo(origin, probeMs, { quiet: true }))
    return { origin, ...(await client.call('imageUploads.get', { params: { upload } })) }
  }
  const first = transport.answering ?? ''
  const results = await Promise.allSettled([...new Set([first, ...transport.addresses])].map(ask))
  const found = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []))
  // If none responds, the upload itself reports why.
  return found.toSorted((a, b) => b.bytes - a.bytes)[0] ?? { origin: first, bytes: 0 }
}
