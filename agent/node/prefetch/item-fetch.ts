import { setMaxListeners } from 'node:events'
import { addAbortSignal } from 'node:stream'
import { streamOf } from '../../store/peer-io.ts'
import type { BlobFiles, Blobs } from '../../store/store.ts'
import type { TreeSource } from '../host/cache/fetch-tree.ts'

/** The download of one input. It yields to other transfers until a task waits for it. */
export class ItemFetch {
  readonly key: string
  readonly #joined = new AbortController()
  /** The bytes that have arrived, and their expected total. */
  bytes = 0
  total = 0
  /** A task has mounted the input, which must therefore never be dropped as unused. */
  isMounted = false
  /** The digest of the latest large file, which may be incomplete. */
  lastBlob: string | undefined

  constructor(key: string) {
    this.key = key
    // Many small files are read at once.
    setMaxListeners(0, this.#joined.signal)
  }

  /** Continues the download at foreground priority. */
  join(): void {
    this.#joined.abort()
  }

  /** Returns a view of the store whose transfers have the current priority of this download. */
  prioritized(blobs: Blobs): TreeSource['blobs'] {
    const { files, device } = blobs
    return {
      device,
      open: (...args) => this.#open(blobs, ...args),
      // Without holders, a copy reads a missing file through `open`.
      files: files && {
        copy: (file, to, options) => files.copy(file, to, options),
        link: (...args) => this.#link(files, ...args),
      },
    }
  }

  /** A join interrupts the read, and asks for the rest. Only manifests are read without a range. */
  async #open(
    blobs: Blobs,
    ...[sha256, holders, range]: Parameters<Blobs['open']>
  ): ReturnType<Blobs['open']> {
    const joined = this.#joined.signal
    if (!range || joined.aborted || (await blobs.size(sha256)) !== undefined)
      return blobs.open(sha256, holders, range)
    const { bytes, body } = await blobs.open(sha256, holders, { ...range, priority: 'sync' })
    const rest = { ...range }
    async function* chunks(): AsyncGenerator<Buffer> {
      try {
        for await (const chunk of addAbortSignal(joined, body) as AsyncIterable<Buffer>) {
          rest.start += chunk.length
          yield chunk
        }
      } catch (error) {
        if (!joined.aborted) throw error
        if (rest.start <= Math.min(rest.end, bytes - 1)) yield* (await blobs.open(sha256, holders, rest)).body
      }
    }
    return { bytes, body: streamOf(chunks).once('close', () => body.destroy()) }
  }

  /** A join interrupts the transfer, and the store resumes it where it was. */
  async #link(
    files: BlobFiles,
    ...[file, to, holders, options]: Parameters<BlobFiles['link']>
  ): Promise<boolean> {
    const joined = this.#joined.signal
    this.lastBlob = file.sha256
    let reported = 0
    const link = (signal: AbortSignal | undefined) => {
      let arrived = 0
      const onProgress = (more: number) => {
        arrived += more
        if (arrived > reported) options.onProgress?.(arrived - reported)
        reported = Math.max(reported, arrived)
      }
      return files.link(file, to, holders, {
        signal,
        onProgress,
        priority: joined.aborted ? 'foreground' : 'sync',
      })
    }
    if (joined.aborted) return link(options.signal)
    return link(AbortSignal.any([joined, options.signal ?? joined])).catch((error: unknown) => {
      if (!joined.aborted || options.signal?.aborted) throw error
      return link(options.signal)
    })
  }
}
