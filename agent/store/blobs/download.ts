import { EventEmitter, once } from 'node:events'
import { constants, type FileHandle, open, rm } from 'node:fs/promises'
import { failedWith, ProblemError } from '../../../contract/index.ts'
import { diskProblem, hasCode, readBlocks, whenAbsent } from '../disk.ts'
import { pause } from '../peer-io.ts'
import { priorities, type Priority, type Space, type TransferOptions } from '../store.ts'
import { blockBytes } from './block-hash.ts'
import type { BlockSums } from './block-sums.ts'
import { FileDigest, intactBytes, verifyFile } from './file-digest.ts'
import type { LocalBlobs, Range } from './local-blobs.ts'
import type { Content, Transfers } from './transfer/transfers.ts'

/** A request for the rest of a file. */
export interface Rest {
  readonly at: number
  /** The nodes that have failed since the last progress. */
  readonly failed: ReadonlySet<string>
  readonly priority: Priority
  readonly signal: AbortSignal
}

export interface Wanted {
  readonly sha256: string
  /** The size of the whole file, and the disk space that it is known to need, which is less if it has holes. */
  readonly bytes: number
  readonly diskBytes?: number
  /** With them, the file need not be hashed again. */
  readonly sums?: BlockSums | undefined
  readonly source: (rest: Rest) => Promise<Content & { node: string }>
  /** In ms: the pause after a failure, how long the download may stall, and how long it goes on without readers. */
  readonly timing: { readonly retryMs: number; readonly patienceMs: number; readonly lingerMs: number }
}

export interface DownloadOptions extends Wanted {
  /** The path of the partial file. Existing content is reused. */
  readonly file: string
  readonly local: Pick<LocalBlobs, 'adopt' | 'openFile'>
  readonly transfers: Transfers
  readonly space: Pick<Space, 'check'>
  /** Frees space for this many bytes if that is needed and possible. */
  readonly makeRoom: (bytes: number) => Promise<void>
  /** Work on the same partial file that must end first. */
  readonly after: Promise<unknown> | undefined
}

const syncEvery = 64 * 1024 ** 2

/** A download into the store. Any number of readers can read the file while it arrives, or wait for it. */
export class Download {
  readonly bytes: number
  /** Resolves when the download has finished or failed. Never rejects. */
  readonly ended: Promise<void>
  /** Whether it was stopped because all its readers had left. */
  isCancelled = false
  readonly #options: DownloadOptions
  readonly #stop = new AbortController()
  /** Emits `change` for more bytes, and at the end. */
  readonly #events = new EventEmitter().setMaxListeners(0)
  readonly #readers = new Set<{ priority: Priority }>()
  #size = 0
  #isDone = false
  /** Whether some bytes were not checked against the block sums on arrival. */
  #hasUnchecked = false
  #problem: Error | undefined
  #linger: NodeJS.Timeout | undefined

  constructor(options: DownloadOptions) {
    this.bytes = options.bytes
    this.#options = options
    this.ended = this.#run()
  }

  get isStopped(): boolean {
    return this.#stop.signal.aborted
  }

  get hasReaders(): boolean {
    return this.#readers.size > 0
  }

  /** Cancels the download, and keeps the partial file. */
  stop(why: string): void {
    this.#stop.abort(new ProblemError('node_unreachable', why))
  }

  /** Resolves when the file is in the store. Throws if the download fails. */
  async complete({ priority = 'foreground', signal, onProgress }: TransferOptions): Promise<void> {
    using _ = this.#enter(priority)
    for (let at = 0; at < this.bytes;) {
      const size = await this.grown(at, signal)
      onProgress?.(size - at)
      at = size
    }
    await this.#until(() => this.#isDone, signal)
  }

  /** Yields the bytes of the range as they arrive. Throws if the download fails. */
  async *read({ start, end }: Range, signal: AbortSignal): AsyncGenerator<Buffer> {
    if (start > end) return
    using _ = this.#enter('foreground')
    await using handle = await this.#openBeyond(start, signal)
    for (let at = start; at <= end;) {
      const until = Math.min(end + 1, await this.grown(at, signal))
      yield* readBlocks(handle, at, until)
      at = until
    }
  }

  /** Opens the file for `use` as soon as it has more than `at` bytes. Throws if the download fails first. */
  async withFile(at: number, use: (handle: FileHandle) => Promise<void>): Promise<void> {
    using _ = this.#enter('foreground')
    await using handle = await this.#openBeyond(at)
    await use(handle)
  }

  /** Resolves to the bytes that have arrived, when they are more than `beyond`. Throws if the download fails. */
  async grown(beyond: number, signal?: AbortSignal): Promise<number> {
    await this.#until(() => this.#size > beyond, signal)
    return this.#size
  }

  async #openBeyond(at: number, signal?: AbortSignal): Promise<FileHandle> {
    const { file, local, sha256 } = this.#options
    await this.grown(at, signal)
    const partial = this.#isDone ? undefined : await open(file, 'r').catch(whenAbsent)
    if (partial) return partial
    await this.#until(() => this.#isDone, signal)
    return local.openFile(sha256)
  }

  async #until(holds: () => boolean, signal?: AbortSignal): Promise<void> {
    while (!this.#problem && !holds())
      await once(this.#events, 'change', { signal }).catch(() => signal?.throwIfAborted())
    if (this.#problem) throw this.#problem
  }

  /** The download stops some time after its last reader leaves, so that a disconnected one can come back. */
  #enter(priority: Priority): Disposable {
    const reader = { priority }
    this.#readers.add(reader)
    clearTimeout(this.#linger)
    const stop = () => {
      // The readers of a complete file leave before it is verified.
      if (this.#size >= this.bytes || this.isStopped) return
      this.isCancelled = true
      this.stop('The download was cancelled because it has no readers.')
    }
    return {
      [Symbol.dispose]: () => {
        this.#readers.delete(reader)
        if (!this.#readers.size) this.#linger = setTimeout(stop, this.#options.timing.lingerMs).unref()
      },
    }
  }

  #priority(): Priority | undefined {
    return priorities.find((one) => this.#readers.values().some(({ priority }) => priority === one))
  }

  async #run(): Promise<void> {
    const { file, sha256, local, after } = this.#options
    try {
      await after
      await (await this.#write()).save(`${file}.sums`)
      await local.adopt(file, sha256)
      this.#isDone = true
    } catch (error) {
      const problem = diskProblem(error) as Error
      this.#stop.abort(problem)
      if (failedWith(problem, 'disk_low', 'data_damaged'))
        await rm(file, { force: true }).catch(() => undefined)
      this.#problem = problem
    }
    this.#events.emit('change')
  }

  /** Completes the partial file, verifies it and flushes it. */
  async #write(): Promise<BlockSums> {
    const { file, sha256, bytes, diskBytes = 0, sums, space } = this.#options
    const { signal } = this.#stop
    await using handle = await open(file, constants.O_RDWR | constants.O_CREAT, 0o600)
    await using digest = new FileDigest()
    const { size } = await handle.stat()
    if (size) this.#advance(sums ? await intactBytes(handle, sums, signal) : size > bytes ? 0 : size)
    const needed = Math.max(0, diskBytes - size)
    await this.#options.makeRoom(needed)
    space.check(1, needed)
    const catchUp = () =>
      Promise.all([handle.datasync(), sums ?? digest.extend(handle, this.#size, { signal })])
    let flushed = this.#size
    let behind = Promise.resolve<unknown>(undefined)
    for await (const at of this.#fill(handle)) {
      space.check()
      if (at - flushed < syncEvery) continue
      await behind
      ;[flushed, behind] = [at, catchUp()]
      behind.catch(() => undefined)
    }
    await handle.truncate(bytes)
    await Promise.all([behind, catchUp()])
    if (sums && this.#hasUnchecked) await verifyFile(handle, sums, signal)
    const found = sums ?? (await digest.finish())
    if (found.sha256 === sha256) return found
    // A new reader must start another download.
    this.#stop.abort()
    await rm(file)
    throw new ProblemError(
      'internal',
      `Checksum mismatch: file ${sha256} was received with digest ${found.sha256}.`,
    )
  }

  /** Downloads the rest, and yields the growing size. If a source fails, the next one continues at the same offset. */
  async *#fill(handle: FileHandle): AsyncGenerator<number> {
    const { timing } = this.#options
    const { signal } = this.#stop
    const failed = new Set<string>()
    for (let failingSince: number | undefined; this.#size < this.bytes;) {
      let problem: unknown
      const before = this.#size
      try {
        problem = yield* this.#receive(handle, failed)
      } catch (error) {
        // Another try would not help.
        if (hasCode(error, 'ENOSPC', 'EDQUOT', 'EIO', 'EROFS', 'not_found', 'data_damaged')) throw error
        problem = error
      }
      signal.throwIfAborted()
      // A source that stalls must not use up the time for the others.
      if (this.#size > before) failingSince = undefined
      else if (performance.now() - (failingSince ??= performance.now()) < timing.patienceMs)
        await pause(timing.retryMs, signal)
      else if (problem instanceof ProblemError) throw problem
      else throw new ProblemError('node_unreachable', 'The transfer was interrupted.', { cause: problem })
    }
  }

  /**
   * Receives from one source, until that fails or a reader changes the priority, which the sender must learn. Returns the
   * error if the source's copy is damaged.
   */
  async *#receive(handle: FileHandle, failed: Set<string>): AsyncGenerator<number, unknown> {
    const { source, transfers, sums, bytes: end } = this.#options
    const { signal } = this.#stop
    const start = this.#size
    const priority = this.#priority() ?? 'foreground'
    await handle.truncate(start)
    const content = await source({ at: start, failed, priority, signal })
    const isChecked = !!content.connection && start % blockBytes === 0
    this.#hasUnchecked ||= !isChecked
    const file = { handle, start, end, sums: isChecked ? sums : undefined }
    try {
      for await (const at of transfers.receive(content, file, priority, signal)) {
        failed.clear()
        yield this.#advance(at)
        if ((this.#priority() ?? priority) !== priority) break
      }
    } catch (error) {
      // Another replica may have this block intact.
      if (failedWith(error, 'data_damaged')) return error
      if (!failedWith(error, 'not_found')) throw error
    } finally {
      // This node is tried last next time, even if it sent some data.
      failed.add(content.node)
    }
    return undefined
  }

  #advance(size: number): number {
    this.#size = size
    this.#events.emit('change')
    return size
  }
}
