import { type FileHandle, open, rm } from 'node:fs/promises'
import type { Readable } from 'node:stream'
import { ProblemError } from '../../../contract/index.ts'
import type { Range } from './local-blobs.ts'
import { Digester } from './block-sums.ts'
import { diskProblem, readBlocks, writeAll } from '../disk.ts'
import { chunksOf, pause } from '../peer-io.ts'
import type { Space } from '../store.ts'

export interface FetchOptions {
  readonly sha256: string
  /** The size of the whole file. */
  readonly bytes: number
  /** The path of the partial file. Existing content is reused. */
  readonly file: string
  /** Opens the file from offset `at`. `failed` has the nodes that have failed since the last progress. */
  readonly source: (
    at: number,
    failed: ReadonlySet<string>,
    signal: AbortSignal,
  ) => Promise<{ node: string; body: Readable }>
  /** Called when the file is verified and on disk. */
  readonly publish: (file: string) => Promise<void>
  readonly published: (range: Range) => AsyncGenerator<Buffer>
  readonly space: Space
  readonly signal: AbortSignal
  readonly timing: {
    readonly idleMs: number
    readonly retryMs: number
    readonly patienceMs: number
    readonly lingerMs: number
  }
}

const blockBytes = 256 * 1024
const syncEvery = 64 * 1024 ** 2

/** A download in progress. Any number of readers can read the file while it arrives. */
export class Fetch {
  /** Resolves when the download has finished or failed. Never rejects. */
  readonly ended: Promise<void>
  readonly #options: FetchOptions
  readonly #stop = new AbortController()
  readonly #signal: AbortSignal
  /** The callbacks that wait for more bytes or the end of the download. */
  #waiting = new Set<() => void>()
  #handle: FileHandle | undefined
  readonly #digester = new Digester()
  #size = 0
  #done = false
  #problem: Error | undefined
  /** A local write error. Trying another source would not help. */
  #unwritable: Error | undefined
  #readers = 0
  #linger: NodeJS.Timeout | undefined

  constructor(options: FetchOptions) {
    this.#options = options
    this.#signal = AbortSignal.any([options.signal, this.#stop.signal])
    this.ended = this.#run()
  }

  get bytes(): number {
    return this.#options.bytes
  }

  /** Yields the bytes of the range as they arrive. Throws if the download fails. */
  async *read({ start, end }: Range, signal: AbortSignal): AsyncGenerator<Buffer> {
    this.#enter()
    try {
      for (let at = start; at <= end;) {
        signal.throwIfAborted()
        if (this.#problem) throw this.#problem
        const ready = Math.min(blockBytes, this.#size - at, end + 1 - at)
        if (ready <= 0) await this.#more(signal)
        // The download finished and its file was closed before this reader started.
        else if (!this.#handle) {
          yield* this.#options.published({ start: at, end })
          return
        } else {
          const { buffer, bytesRead } = await this.#handle.read(Buffer.allocUnsafe(ready), 0, ready, at)
          at += bytesRead
          yield buffer.subarray(0, bytesRead)
        }
      }
    } finally {
      await this.#leave()
    }
  }

  /** Resolves to true when more than `at` bytes have arrived, or to false after `withinMs`. */
  async growsBeyond(at: number, withinMs: number): Promise<boolean> {
    const late = AbortSignal.timeout(withinMs)
    while (this.#size <= at && !this.#done && !this.#problem && !late.aborted) await this.#more(late)
    return this.#size > at && !this.#problem
  }

  #more(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        this.#waiting.delete(wake)
        signal.removeEventListener('abort', wake)
        resolve()
      }
      this.#waiting.add(wake)
      signal.addEventListener('abort', wake, { once: true })
      if (signal.aborted || this.#done || this.#problem) wake()
    })
  }

  #wake(): void {
    for (const wake of [...this.#waiting]) wake()
  }

  #enter(): void {
    this.#readers++
    clearTimeout(this.#linger)
  }

  /** Cancels the download some time after its last reader leaves, so that a disconnected engine can reconnect. */
  async #leave(): Promise<void> {
    if (--this.#readers > 0) return
    if (this.#done || this.#problem) return this.#close()
    this.#linger = setTimeout(() => {
      this.#stop.abort(
        new ProblemError('node_unreachable', 'The download was cancelled because it has no readers.'),
      )
    }, this.#options.timing.lingerMs).unref()
  }

  async #close(): Promise<void> {
    const handle = this.#handle
    this.#handle = undefined
    await handle?.close().catch(() => undefined)
  }

  async #run(): Promise<void> {
    const { file, sha256, publish } = this.#options
    try {
      this.#options.space.check()
      await this.#resume()
      await this.#fill()
      const sums = this.#digester.finish()
      if (sums.sha256 !== sha256) {
        await rm(file, { force: true })
        throw new ProblemError(
          'internal',
          `Checksum mismatch: file ${sha256} was received with digest ${sums.sha256}.`,
        )
      }
      await this.#handle?.sync()
      await sums.save(`${file}.sums`)
      await publish(file)
      this.#done = true
    } catch (error) {
      this.#problem = error as Error
    }
    clearTimeout(this.#linger)
    this.#wake()
    if (this.#readers === 0) await this.#close()
  }

  /** Reads an existing partial file again, to include it in the digest. */
  async #resume(): Promise<void> {
    const { file, bytes } = this.#options
    this.#handle = await open(file, 'a+', 0o600)
    if ((await this.#handle.stat()).size > bytes) await this.#handle.truncate(0)
    for await (const block of readBlocks(this.#handle, 0, bytes)) {
      this.#digester.update(block)
      this.#size += block.length
    }
    this.#wake()
  }

  /** Downloads the rest of the file. If a source fails, the next one continues at the same offset. */
  async #fill(): Promise<void> {
    const { bytes, source, timing } = this.#options
    const failed = new Set<string>()
    let progress = performance.now()
    while (this.#size < bytes) {
      this.#signal.throwIfAborted()
      const before = this.#size
      let node: string | undefined
      let problem: unknown = new ProblemError('node_unreachable', 'The transfer was interrupted.')
      try {
        const found = await source(before, failed, this.#signal)
        node = found.node
        for await (const chunk of chunksOf(found.body, timing.idleMs, this.#signal)) await this.#write(chunk)
      } catch (error) {
        this.#signal.throwIfAborted()
        if (this.#unwritable) throw this.#unwritable
        problem = error
      }
      if (this.#size > before) {
        progress = performance.now()
        failed.clear()
      } else if (performance.now() - progress > timing.patienceMs) throw problem
      else await pause(timing.retryMs, this.#signal)
      // Try this node last next time, even if it sent some data.
      if (node !== undefined && this.#size < bytes) failed.add(node)
    }
  }

  async #write(chunk: Buffer): Promise<void> {
    if (this.#size + chunk.length > this.#options.bytes)
      throw new ProblemError('internal', 'Received more data than the size of the file.')
    try {
      await this.#append(chunk)
    } catch (error) {
      this.#unwritable = diskProblem(error) as Error
      throw error
    }
  }

  async #append(chunk: Buffer): Promise<void> {
    if (!this.#handle) throw new Error('the file is closed')
    await writeAll(this.#handle, chunk, null)
    this.#digester.update(chunk)
    const before = this.#size
    this.#size += chunk.length
    this.#wake()
    if (Math.floor(before / syncEvery) === Math.floor(this.#size / syncEvery)) return
    await this.#handle.datasync()
    this.#options.space.check()
  }
}
