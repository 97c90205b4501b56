import { createHash } from 'node:crypto'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { ProblemError } from '../../../contract/index.ts'
import type {
  Blobs,
  LogRecord,
  Space,
  Stored,
  StreamKey,
  StreamRead,
  StreamRecord,
  Streams,
} from '../../store/store.ts'
import { leaseDouble } from '../../store/testing/lease-double.ts'

/** A fake blob store that replicates to two nodes, or to one if `second` is false. */
export class DoubleBlobs implements Blobs {
  readonly held = new Map<string, Buffer>()
  /** While set, `put` throws this error. */
  putError: Error | undefined
  second = true

  async put(source: Readable): Promise<Stored> {
    const bytes = await buffer(source)
    if (this.putError) throw this.putError
    const sha256 = createHash('sha256').update(bytes).digest('hex')
    this.held.set(sha256, bytes)
    return { sha256, bytes: bytes.length }
  }

  async size(sha256: string): Promise<number | undefined> {
    return this.held.get(sha256)?.length
  }

  read(sha256: string): Readable {
    return Readable.from([this.held.get(sha256) ?? Buffer.alloc(0)])
  }

  lease() {
    return leaseDouble(this, this.held)
  }

  addLeaseSource(): void {}

  async replicate(sha256: string, signal?: AbortSignal): Promise<string[]> {
    if (!this.held.has(sha256)) throw new ProblemError('not_found')
    if (this.second) return ['node-1', 'node-2']
    if (signal && !signal.aborted)
      await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }))
    return ['node-1']
  }

  async fetch(sha256: string, holders: readonly string[]): Promise<void> {
    await this.open(sha256, holders)
  }

  async verify(): Promise<void> {}

  async open(
    sha256: string,
    _holders?: readonly string[],
    range = { start: 0, end: Infinity },
  ): Promise<{ bytes: number; body: Readable }> {
    const bytes = this.held.get(sha256)
    if (!bytes) throw new ProblemError('not_found')
    return { bytes: bytes.length, body: Readable.from([bytes.subarray(range.start, range.end + 1)]) }
  }
}

export class DoubleStreams implements Streams {
  readonly held = new Map<string, object[]>()
  readonly sealed = new Set<string>()
  /** The number of further `append` calls that fail. */
  fail = 0
  /** Whether the free space is below its floor. */
  isFull = false

  records(kind: StreamKey['kind'] = 'log', task = 'exp-1-worker-0', attempt = 1): object[] {
    return this.held.get(name({ task, attempt, kind })) ?? []
  }

  lines(task = 'exp-1-worker-0', attempt = 1): string[] {
    return this.records('log', task, attempt).map((record) => (record as LogRecord).l)
  }

  async append(
    key: StreamKey,
    records: readonly object[],
    _copies?: number,
    { ignoreFloor = false } = {},
  ): Promise<{ size: number; copies: number }> {
    if (this.isFull && !ignoreFloor) throw new ProblemError('disk_low')
    if (this.fail > 0) {
      this.fail--
      throw new ProblemError('disk_low')
    }
    if (this.sealed.has(name(key))) throw new Error('the stream is sealed')
    this.held.set(name(key), [...(this.held.get(name(key)) ?? []), ...records])
    return { size: (await this.size(key)) ?? 0, copies: 2 }
  }

  async setLive(): Promise<void> {}

  async size(key: StreamKey): Promise<number | undefined> {
    const records = this.held.get(name(key))
    return records && text(records).length
  }

  async *read(key: StreamKey, { tail }: StreamRead): AsyncIterable<StreamRecord> {
    const all = this.held.get(name(key)) ?? []
    for (const value of tail === undefined ? all : all.slice(-tail)) yield { next: 0, value }
  }

  async seal(key: StreamKey): Promise<{ sha256: string; bytes: number; holders: string[] }> {
    this.sealed.add(name(key))
    const all = text(this.held.get(name(key)) ?? [])
    return {
      sha256: createHash('sha256').update(all).digest('hex'),
      bytes: all.length,
      holders: ['node-1', 'node-2'],
    }
  }
}

const name = ({ task, attempt, kind }: StreamKey) => `${task}/${attempt}/${kind}`
const text = (records: readonly object[]) => records.map((record) => `${JSON.stringify(record)}\n`).join('')

export class DoubleSpace implements Space {
  full = false

  check(): void {
    if (this.full) throw new ProblemError('disk_low', 'Only 10 MiB are free')
  }

  low(): boolean {
    return this.full
  }
}
