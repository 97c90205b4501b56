import { randomUUID } from 'node:crypto'
import { constants, createReadStream } from 'node:fs'
import { type FileHandle, mkdir, open, readFile, rm, stat } from 'node:fs/promises'
import path from 'node:path'
import { crc32 } from 'node:zlib'
import { parseJson } from '../../../contract/grammar/json.ts'
import { ProblemError } from '../../../contract/index.ts'
import { diskProblem, Lane, whenAbsent, writeAll, writeWhole } from '../disk.ts'
import type { Lease, Space } from '../store.ts'
import { blockBytes } from './block-hash.ts'
import type { BlockSums } from './block-sums.ts'
import { FileDigest } from './file-digest.ts'

const batchBytes = 1024 ** 2
/** Bounds dirty memory, and how long the last fsync takes. */
const syncEveryBytes = 64 * 1024 ** 2

interface Checksums {
  readonly sha256: string
  readonly crc32: number
}

/**
 * A file that arrives in parts and becomes one blob. It has a directory of its own, which outlives a restart. A received
 * byte is never overwritten, so the digest that is computed on the way is that of the stored file.
 */
export class PartialUpload {
  readonly key: string
  readonly bytes: number
  received = 0
  hashed = 0
  /** The wall-clock time of the last use, in ms. */
  usedAt = Date.now()
  readonly #directory: string
  readonly #data: string
  readonly #lane = new Lane()
  #open: { handle: FileHandle; digest: FileDigest; stop: AbortController } | undefined
  #syncing = Promise.resolve()
  /** Set once the file is in the blob store. */
  #sealed: Checksums | undefined
  #isRemoved = false

  private constructor(directory: string) {
    const [key = '', bytes] = path.basename(directory).split('.')
    this.key = key
    this.bytes = Number(bytes)
    this.#directory = directory
    this.#data = path.join(directory, 'data')
  }

  /** `key` must be a file name without dots. Nothing is written until the first bytes arrive. */
  static create(parent: string, key: string, bytes: number): PartialUpload {
    return new PartialUpload(path.join(parent, `${key}.${bytes}.${randomUUID()}`))
  }

  /** Reads the directory of an upload after a restart. */
  static async load(directory: string): Promise<PartialUpload> {
    const upload = new PartialUpload(directory)
    const data = await stat(upload.#data).catch(whenAbsent)
    const record = data ? undefined : await readFile(`${upload.#data}.json`, 'utf8').catch(whenAbsent)
    upload.#sealed = parseJson(record ?? '') as Checksums | undefined
    upload.received = upload.#sealed ? upload.bytes : (data?.size ?? 0)
    upload.usedAt = (data ?? (await stat(directory))).mtimeMs
    return upload
  }

  /**
   * Appends the content at `offset`, and retains what has arrived if `chunks` fails. Bytes that are here already, or that
   * would leave a gap, are ignored, so calls may overlap. Throws ProblemError `disk_low`.
   */
  async write(offset: number, chunks: AsyncIterable<Buffer>, space: Pick<Space, 'check'>): Promise<void> {
    const batch: Buffer[] = []
    let start = offset
    let end = offset
    let writing = Promise.resolve()
    const flush = async () => {
      await writing
      const at = start
      const data = Buffer.concat(batch.splice(0))
      start = end
      writing = this.#run(() => this.#append(at, data, space))
      writing.catch(() => undefined)
    }
    try {
      for await (const chunk of chunks) {
        this.usedAt = Date.now()
        batch.push(chunk)
        if ((end += chunk.length) - start >= batchBytes || batch.length >= 1024) await flush()
      }
    } finally {
      await flush()
      await writing
    }
  }

  async #append(at: number, batch: Buffer, space: Pick<Space, 'check'>): Promise<void> {
    const start = this.received
    if (at > start) return
    const data = batch.subarray(start - at, this.bytes - at)
    if (!data.length) return
    space.check()
    const { handle } = await this.#opened()
    const isHole = data[0] === 0 && data.subarray(1).equals(data.subarray(0, -1))
    await (isHole ? handle.truncate(start + data.length) : writeAll(handle, data, start))
    this.received += data.length
    // `seal` reports a failure of the background work.
    this.#hash().catch(() => undefined)
    if (this.received % syncEveryBytes >= data.length) return
    await this.#syncing
    this.#syncing = handle.datasync()
    this.#syncing.catch(() => undefined)
  }

  /** The digest, once the file is in the blob store. */
  get sha256(): string | undefined {
    return this.#sealed?.sha256
  }

  /** Moves the complete file into the store and returns its digest, or undefined if it is not the expected content. */
  seal(blobs: Lease, expected: Partial<Checksums>): Promise<string | undefined> {
    const isExpected = (found: Checksums) =>
      (expected.sha256 ?? found.sha256) === found.sha256 && (expected.crc32 ?? found.crc32) === found.crc32
    return this.#run(async () => {
      if (this.#sealed) {
        const { sha256 } = this.#sealed
        blobs.retain(sha256)
        return isExpected(this.#sealed) && (await blobs.size(sha256)) === this.bytes ? sha256 : undefined
      }
      const { handle, digest } = await this.#opened()
      const sums = await Promise.all([this.#hash(), this.#syncing, handle.sync()])
        .then(() => digest.finish())
        .finally(() => this.#close())
      const found = { sha256: sums.sha256, crc32: crc32Of(sums) }
      if (sums.bytes !== this.bytes || !isExpected(found)) return undefined
      await sums.save(`${this.#data}.sums`)
      await writeWhole(`${this.#data}.json`, JSON.stringify(found))
      await (blobs.adopt?.(this.#data, sums.sha256) ?? blobs.put(createReadStream(this.#data)))
      this.#sealed = found
      return sums.sha256
    })
  }

  /** Releases the descriptor and the hashing thread. If the upload continues, its file is hashed from the start. */
  pause(): Promise<void> {
    this.#open?.stop.abort(interrupted())
    return this.#lane.run(() => this.#close())
  }

  async remove(): Promise<void> {
    this.#isRemoved = true
    await this.pause()
    await rm(this.#directory, { recursive: true, force: true })
  }

  #run<T>(work: () => Promise<T>): Promise<T> {
    return this.#lane.run(work).catch(async (error: unknown) => {
      await this.pause()
      throw diskProblem(error)
    })
  }

  async #hash(): Promise<void> {
    const { handle, digest, stop } = await this.#opened()
    const onProgress = (bytes: number) => void (this.hashed += bytes)
    await digest.extend(handle, this.received, { signal: stop.signal, onProgress })
  }

  async #opened() {
    if (this.#isRemoved) throw interrupted()
    if (this.#open) return this.#open
    await mkdir(this.#directory, { recursive: true, mode: 0o700 })
    const handle = await open(this.#data, constants.O_RDWR | constants.O_CREAT, 0o600)
    this.hashed = 0
    this.#syncing = Promise.resolve()
    return (this.#open = { handle, digest: new FileDigest(), stop: new AbortController() })
  }

  async #close(): Promise<void> {
    const { handle, digest } = this.#open ?? {}
    this.#open = undefined
    await digest?.[Symbol.asyncDispose]()
    await handle?.close()
  }
}

const interrupted = () => new ProblemError('busy', 'The upload was interrupted on the agent.')

/** Combines the CRC-32s of a file's blocks into that of the file. A CRC is linear in its initial value. */
function crc32Of(sums: BlockSums): number {
  const zeros = Buffer.alloc(blockBytes)
  const shifted = (crc: number, bytes: number) =>
    crc32(zeros.subarray(0, bytes), crc >>> 0) ^ crc32(zeros.subarray(0, bytes))
  const shiftedBits = Array.from({ length: 32 }, (_, bit) => shifted(1 << bit, blockBytes))
  const blocks = sums.between(0, sums.bytes)
  const last = blocks.pop() ?? 0
  let crc = 0
  for (const block of blocks) {
    let next = block
    for (let bit = 0; bit < 32; bit++) next ^= -((crc >>> bit) & 1) & (shiftedBits[bit] ?? 0)
    crc = next
  }
  return (shifted(crc, sums.bytes - blocks.length * blockBytes) ^ last) >>> 0
}
