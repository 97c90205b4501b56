import { createHash } from 'node:crypto'
import { Readable } from 'node:stream'
import { ProblemError } from '../../../contract/index.ts'
import type { Blobs, Space, StreamKey, StreamRead, StreamRecord, Streams } from '../../store/store.ts'
import { leaseDouble } from '../../store/testing/lease-double.ts'

/** TEST DOUBLE: in-memory files that all agents share. `holders` lists the nodes that are reported as replicas. */
export class BlobsDouble implements Blobs {
  readonly #files = new Map<string, Buffer>()
  holders: string[]
  unreachable = false

  constructor(holders: string[]) {
    this.holders = holders
  }

  add(content: string | Buffer): { sha256: string; bytes: number } {
    const bytes = Buffer.from(content)
    const sha256 = createHash('sha256').update(bytes).digest('hex')
    this.#files.set(sha256, bytes)
    return { sha256, bytes: bytes.length }
  }

  async put(source: Readable, expected: { readonly sha256?: string } = {}) {
    const parts: Buffer[] = []
    for await (const part of source as AsyncIterable<Buffer>) parts.push(part)
    const content = Buffer.concat(parts)
    const sha256 = createHash('sha256').update(content).digest('hex')
    if (expected.sha256 !== undefined && expected.sha256 !== sha256)
      throw new ProblemError('invalid_request', `the body has the digest ${sha256}`)
    return this.add(content)
  }

  async size(sha256: string): Promise<number | undefined> {
    return this.#files.get(sha256)?.length
  }

  read(sha256: string, range?: { readonly start: number; readonly end: number }): Readable {
    const file = this.#files.get(sha256) ?? Buffer.alloc(0)
    const part = range ? file.subarray(range.start, range.end + 1) : file
    return Readable.from(inChunks(part))
  }

  lease() {
    return leaseDouble(this, this.#files)
  }

  addLeaseSource(): void {}

  remove(sha256: string): boolean {
    return this.#files.delete(sha256)
  }

  get count(): number {
    return this.#files.size
  }

  async replicate(): Promise<string[]> {
    return this.holders
  }

  async fetch(sha256: string, holders: readonly string[]): Promise<void> {
    await this.open(sha256, holders)
  }

  async verify(): Promise<void> {}

  async open(
    sha256: string,
    _holders: readonly string[],
    range?: { readonly start: number; readonly end: number },
  ) {
    if (this.unreachable) throw new ProblemError('node_unreachable')
    const file = this.#files.get(sha256)
    if (!file) throw new ProblemError('not_found')
    return { bytes: file.length, body: this.read(sha256, range) }
  }
}

/** The chunk size is odd on purpose: lines and ranges must not depend on chunk boundaries. */
function* inChunks(content: Buffer): Generator<Buffer> {
  for (let at = 0; at < content.length; at += 4093) yield content.subarray(at, at + 4093)
}

interface StoredStream {
  records: StreamRecord[]
  sealed: boolean
  waiting: Set<() => void>
}

/** TEST DOUBLE: streams in memory, the same for every agent. */
export class StreamsDouble implements Streams {
  readonly #streams = new Map<string, StoredStream>()
  copies = 2
  /** Reads of these streams fail, as if all replicas were offline. */
  readonly lost = new Set<string>()

  async setLive(): Promise<void> {}

  async append(key: StreamKey, records: readonly object[]) {
    const stream = this.#getOrCreate(key)
    for (const value of records) {
      const next = (stream.records.at(-1)?.next ?? 0) + JSON.stringify(value).length + 1
      stream.records.push({ next, value })
    }
    this.#wake(stream)
    return { size: stream.records.at(-1)?.next ?? 0, copies: this.copies }
  }

  async size(key: StreamKey) {
    return this.#streams.get(nameOf(key))?.records.at(-1)?.next
  }

  async *read(
    key: StreamKey,
    { from, follow, tail, before = Infinity, signal }: StreamRead,
  ): AsyncGenerator<StreamRecord> {
    if (this.lost.has(nameOf(key))) throw new ProblemError('node_unreachable', `nobody holds ${nameOf(key)}`)
    const whole = this.#streams.get(nameOf(key))
    if (!whole) throw new ProblemError('not_found')
    const stream =
      before === Infinity ? whole : { ...whole, records: whole.records.filter(({ next }) => next < before) }
    let at = tail === undefined ? stream.records.findIndex((record) => record.next > from) : -1
    if (at < 0) at = Math.max(0, stream.records.length - (tail ?? 0))
    for (;;) {
      for (; at < stream.records.length && !signal?.aborted; at++) yield stream.records[at] as StreamRecord
      if (!follow || stream.sealed || signal?.aborted) return
      await new Promise<void>((resolve) => {
        stream.waiting.add(resolve)
        signal?.addEventListener('abort', () => resolve(), { once: true })
      })
    }
  }

  async seal(key: StreamKey) {
    const stream = this.#getOrCreate(key)
    stream.sealed = true
    this.#wake(stream)
    return { sha256: '0'.repeat(64), bytes: stream.records.at(-1)?.next ?? 0, holders: ['node-1'] }
  }

  #getOrCreate(key: StreamKey): StoredStream {
    const known = this.#streams.get(nameOf(key))
    if (known) return known
    const created: StoredStream = { records: [], sealed: false, waiting: new Set() }
    this.#streams.set(nameOf(key), created)
    return created
  }

  #wake(stream: StoredStream): void {
    for (const resolve of stream.waiting) resolve()
    stream.waiting.clear()
  }
}

const nameOf = ({ task, attempt, kind }: StreamKey) => `${task}/${attempt}.${kind}`

/** TEST DOUBLE: a disk whose free space the test controls. */
export class SpaceDouble implements Space {
  full = false
  check(): void {
    if (this.full) throw new ProblemError('disk_low', '1 GiB free, 2 GiB is the floor')
  }
  low(): boolean {
    return this.full
  }
}
