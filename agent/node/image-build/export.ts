import { addAbortSignal, Readable } from 'node:stream'
import type Docker from 'dockerode'
import { failedWith, formatBytes } from '../../../contract/index.ts'
import type { BuildLog } from './build-log.ts'

/** Passes the archive of an image to `store`, and prints the progress. Given `diffIds`, `store` may skip those layers. */
export async function exportImage<T>(
  image: Pick<Docker.Image, 'inspect' | 'get'>,
  store: (archive: Readable, diffIds?: readonly string[]) => Promise<T>,
  { output, signal }: { output: Pick<BuildLog, 'during'>; signal: AbortSignal },
): Promise<T> {
  const { Size, RootFS } = await image.inspect()
  const began = Date.now()
  let status = () => `Docker is exporting ${formatBytes(Size)}`
  async function* counted(archive: AsyncIterable<Buffer>) {
    let bytes = 0
    const storing = () => `Storing the image: ${formatBytes(bytes)} of ${formatBytes(Math.max(bytes, Size))}`
    for await (const chunk of archive) {
      bytes += chunk.length
      status = storing
      yield chunk
    }
    status = () => 'Replicating the new layers'
  }
  async function attempt(diffIds?: readonly string[]) {
    const archive = (await image.get()) as Readable
    const body = Readable.from(counted(addAbortSignal(signal, archive)), { objectMode: false })
    return store(body, diffIds).finally(() => [body, archive].forEach((one) => one.destroy()))
  }
  const storing = attempt(RootFS.Layers).catch((error: unknown) => {
    // A layer was mistaken for a stored one of the same size.
    if (failedWith(error, 'invalid_request')) return attempt()
    throw error
  })
  return output.during(storing, () => `${status()} (${Math.round((Date.now() - began) / 1000)} s)`)
}
