import { constants } from 'node:fs'
import { type FileHandle, mkdir, open, readFile, stat } from 'node:fs/promises'
import path from 'node:path'
import { ProblemError } from '../../../contract/index.ts'
import { parseJson } from '../../../contract/grammar/json.ts'
import { BlockSums, Damaged, Digester, fileReader } from '../blobs/block-sums.ts'
import {
  diskProblem,
  Lane,
  newline,
  newlineBefore,
  syncFolder,
  whenAbsent,
  writeAll,
  writeWhole,
} from '../disk.ts'

/** The number of trailing bytes that are compared to check that two replicas match. */
const tailBytes = 64 * 1024

const noLiveRows = '[]\n'

export interface Sealed {
  readonly sha256: string
  readonly bytes: number
}

/**
 * The result of `appendAt`. If not accepted, `size` is the offset to resume from, and `differs` reports conflicting
 * content.
 */
export interface Placed {
  readonly accepted: boolean
  readonly size: number
  readonly differs?: boolean
}

/**
 * An append-only file with one record per line. Readers see only the first `size` bytes, never a write in progress.
 * Changes run one at a time, and readers are notified without polling.
 */
export class StreamFile {
  /** Whether a read has met damage. */
  isDamaged = false
  readonly #path: string
  readonly #marker: string
  readonly #sumsPath: string
  readonly #onDamaged: (sha256: string) => void
  #sums: Promise<BlockSums> | undefined
  readonly #lane = new Lane()
  readonly #watchers = new Set<() => void>()
  #loaded: Promise<void> | undefined
  #size = 0
  #exists = false
  #gone = false
  #sealed: Sealed | undefined
  /** Whether a failed write may have left bytes beyond `size`. */
  #dirtyTail = false
  #live = noLiveRows

  /** `base` is the path without `.jsonl`. */
  constructor(base: string, onDamaged: (sha256: string) => void = () => undefined) {
    this.#sumsPath = `${base}.sums`
    this.#onDamaged = onDamaged
    this.#path = `${base}.jsonl`
    this.#marker = `${base}.sealed`
  }

  get size(): number {
    return this.#size
  }
  get exists(): boolean {
    return this.#exists
  }
  get sealed(): Sealed | undefined {
    return this.#sealed
  }
  get gone(): boolean {
    return this.#gone
  }
  /** The live rows as one line of JSON. It is an array, which tells it from a record. */
  get live(): string {
    return this.#sealed ? noLiveRows : this.#live
  }
  /** Whether the file is sealed and unused, so that it can be evicted from memory. */
  get settled(): boolean {
    return this.#sealed !== undefined && this.#watchers.size === 0 && !this.#lane.busy
  }

  load(): Promise<this> {
    this.#loaded ??= this.#load().catch((error: unknown) => {
      this.#loaded = undefined
      throw error
    })
    return this.#loaded.then(() => this)
  }

  /** Truncates a partial last record left by a crash. That record was never acknowledged. */
  async #load(): Promise<void> {
    const marker = await readFile(this.#marker, 'utf8').catch(whenAbsent)
    const found = await stat(this.#path).catch(whenAbsent)
    if (!found) return
    this.#exists = true
    this.#size = found.size
    if (marker === undefined) return this.#cutTornTail()
    // A truncated file or a damaged marker fails when it is read, and must not pass for a shorter stream.
    const { sha256 = '', bytes = 0 } = (parseJson(marker) ?? {}) as Partial<Sealed>
    this.#size = Math.max(bytes, found.size)
    this.#sealed = { sha256, bytes: this.#size }
  }

  async #cutTornTail(): Promise<void> {
    await using handle = await open(this.#path, 'r+')
    const whole = await newlineBefore(handle, this.#size, 1)
    if (whole === this.#size) return
    await handle.truncate(whole)
    await handle.sync()
    this.#size = whole
  }

  /** Appends complete records and returns the new size. */
  append(bytes: Buffer, sync: boolean): Promise<number> {
    return this.#lane.run(async () => {
      if (this.#sealed) throw new ProblemError('conflict', 'Cannot append to a sealed stream.')
      await this.#write(bytes, sync)
      return this.#size
    })
  }

  /** Replaces the live rows. The file is created if necessary, so that readers find it. */
  async setLive(rows: readonly object[]): Promise<void> {
    const live = `${JSON.stringify(rows)}\n`
    if (live === this.#live) return
    if (!this.#exists) await this.append(Buffer.alloc(0), false)
    this.#live = live
    this.#changedNow()
  }

  /**
   * Writes at an exact offset. Repeating a write has no effect. A gap or conflicting bytes are reported and not
   * written.
   */
  appendAt(offset: number, bytes: Buffer): Promise<Placed> {
    return this.#lane.run(async () => {
      if (offset > this.#size) return { accepted: false, size: this.#size }
      const known = Math.min(this.#size - offset, bytes.length)
      if (known > 0 && !(await this.#holds(offset, bytes.subarray(0, known))))
        return { accepted: false, size: this.#size, differs: true }
      if (known === bytes.length) return { accepted: true, size: this.#size }
      if (this.#sealed) throw new ProblemError('conflict', 'Cannot append to a sealed stream.')
      await this.#write(bytes.subarray(known), false)
      return { accepted: true, size: this.#size }
    })
  }

  async #holds(offset: number, bytes: Buffer): Promise<boolean> {
    let at = 0
    for await (const block of this.bytes(offset, offset + bytes.length)) {
      if (!block.equals(bytes.subarray(at, at + block.length))) return false
      at += block.length
    }
    return at === bytes.length
  }

  async #write(bytes: Buffer, sync: boolean): Promise<void> {
    if (this.#gone) throw new ProblemError('not_found', 'The stream was deleted.')
    await using handle = await this.#openForWriting()
    try {
      if (this.#dirtyTail) await handle.truncate(this.#size)
      this.#dirtyTail = true
      await writeAll(handle, bytes, this.#size)
      if (sync) await handle.datasync()
      this.#dirtyTail = false
      this.#size += bytes.length
    } catch (error) {
      // If this fails too, the next write truncates the file first.
      await handle.truncate(this.#size).catch(() => undefined)
      throw diskProblem(error)
    }
    this.#changedNow()
  }

  async #openForWriting(): Promise<FileHandle> {
    try {
      if (this.#exists) return await open(this.#path, 'r+')
      const directory = path.dirname(this.#path)
      await mkdir(directory, { recursive: true, mode: 0o700 })
      const handle = await open(this.#path, constants.O_RDWR | constants.O_CREAT, 0o600)
      await syncFolder(directory)
      await syncFolder(path.dirname(directory))
      this.#exists = true
      return handle
    } catch (error) {
      throw diskProblem(error)
    }
  }

  /** Discards everything from `offset` on. */
  truncate(offset: number): Promise<void> {
    return this.#lane.run(async () => {
      if (offset >= this.#size) return
      if (this.#sealed) throw new ProblemError('conflict', 'Cannot truncate a sealed stream.')
      await using handle = await this.#openForWriting()
      await handle.truncate(offset)
      this.#size = offset
      this.#changedNow()
    })
  }

  /** Resolves when all acknowledged data is on disk. */
  sync(): Promise<void> {
    return this.#lane.run(() => this.#sync())
  }

  async #sync(): Promise<void> {
    if (this.#gone) throw new ProblemError('not_found', 'The stream was deleted.')
    await using handle = await this.#openForWriting()
    try {
      await handle.sync()
    } catch (error) {
      throw diskProblem(error)
    }
  }

  /** Seals the file durably. Returns undefined without sealing if the content does not match `expected`. */
  seal(expected?: Sealed): Promise<Sealed | undefined> {
    return this.#lane.run(async () => {
      if (!this.#sealed) {
        await this.#sync()
        if (expected && expected.bytes !== this.#size) return undefined
        const sums = await this.#digest(0, this.#size)
        const sealed = { sha256: sums.sha256, bytes: this.#size }
        if (expected && expected.sha256 !== sealed.sha256) return undefined
        await sums.save(this.#sumsPath)
        await writeWhole(this.#marker, JSON.stringify(sealed))
        this.#sealed = sealed
        this.#changedNow()
      }
      return expected && expected.sha256 !== this.#sealed.sha256 ? undefined : this.#sealed
    })
  }

  async #digest(start: number, end: number): Promise<BlockSums> {
    const digester = new Digester()
    for await (const block of this.bytes(start, end)) digester.update(block)
    return digester.finish()
  }

  /**
   * Returns the digest of the bytes just before `end`. Two replicas that match there also match everywhere before it.
   */
  async tailDigest(end: number): Promise<string> {
    return (await this.#digest(Math.max(0, end - tailBytes), end)).sha256
  }

  /** Yields the bytes from `start` up to but excluding `end`, limited to the current size. A sealed stream throws Damaged. */
  async *bytes(start: number, end: number): AsyncGenerator<Buffer> {
    if (!this.#exists || start >= Math.min(end, this.#size)) return
    const read = fileReader(this.#path, 'The stream')
    const sealed = this.#sealed
    if (!sealed) return yield* read(start, Math.min(end, this.#size))
    try {
      const sums = await (this.#sums ??= BlockSums.load(sealed.sha256, this.#sumsPath, read))
      if (sums.bytes !== sealed.bytes) throw new Damaged('The stream')
      yield* sums.verified(read, start, end)
    } catch (error) {
      this.#sums = undefined
      if (!(error instanceof Damaged)) throw error
      this.isDamaged = true
      this.#onDamaged(sealed.sha256)
      throw error
    }
  }

  /** Throws if the offset is known not to be the start of a record, or if a sealed stream is damaged there. */
  async checkStart(offset: number): Promise<void> {
    // A peer can be told about damage only before the response begins. Two blocks cover a record.
    if (this.#sealed) await Array.fromAsync(this.bytes(offset, offset + 256 * 1024))
    if (offset === 0 || offset > this.#size) return
    for await (const block of this.bytes(offset - 1, offset)) if (block[0] === newline) return
    throw new ProblemError('invalid_request', `Offset ${offset} is not at the start of a record.`)
  }

  /**
   * Returns the offset of the last `count` records, counting only those before the one that ends at `before`, if given.
   */
  async tailStart(count: number, before?: number): Promise<number> {
    if (!this.#exists) return 0
    await using handle = await open(this.#path, 'r')
    return before === undefined
      ? await newlineBefore(handle, this.#size, count + 1)
      : await newlineBefore(handle, Math.min(before, this.#size), count + 2)
  }

  /** Resolves at the next change, when the signal aborts, or after `atMostMs`. */
  changed(signal?: AbortSignal, atMostMs?: number): Promise<void> {
    if (signal?.aborted) return Promise.resolve()
    return new Promise((resolve) => {
      const wake = () => {
        clearTimeout(timer)
        this.#watchers.delete(wake)
        signal?.removeEventListener('abort', wake)
        resolve()
      }
      const timer = atMostMs === undefined ? undefined : setTimeout(wake, atMostMs)
      this.#watchers.add(wake)
      signal?.addEventListener('abort', wake)
    })
  }

  /** Prepares the file for deletion: ends readers and rejects writers. */
  forget(): Promise<void> {
    return this.#lane.run(async () => {
      this.#gone = true
      this.#exists = false
      this.#size = 0
      this.#changedNow()
    })
  }

  #changedNow(): void {
    for (const wake of [...this.#watchers]) wake()
  }
}
