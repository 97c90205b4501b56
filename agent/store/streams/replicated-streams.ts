import type { Logger } from 'pino'
import type { Group } from '../peer-io.ts'
import { Repairs } from '../damage-repairs.ts'
import { fetchStream, type Wanted } from './stream-fetch.ts'
import { streamHandler } from './stream-handler.ts'
import { StreamReader } from './stream-reader.ts'
import { StreamWriter, type StreamTiming } from './stream-writer.ts'
import { type LocalStreams, streamName } from './local-streams.ts'
import type { StreamKey, StreamRead, StreamRecord, Streams } from '../store.ts'
import { isStorageHolder } from '../../state/storage/output-storage.ts'
import type { OutputStorage } from '../output-storage.ts'
import { FollowerSlots } from './follower-slots.ts'

export interface ReplicatedStreamsOptions extends Group {
  readonly local: LocalStreams
  readonly log: Logger
  readonly outputStorage?: Pick<OutputStorage, 'open'>
  readonly timing?: Partial<StreamTiming>
}

const usualTiming: StreamTiming = { delayMs: 150, retryMs: 500, idleMs: 10_000, beatMs: 2_000 }

/** The streams of attempts. The task's node writes them, a second node replicates them, and any node can read them. */
export class ReplicatedStreams implements Streams {
  readonly local: LocalStreams
  readonly #group: ReplicatedStreamsOptions & { readonly followers: FollowerSlots }
  readonly #downloads = new Map<string, Promise<void>>()
  readonly #repairs: Repairs
  readonly #log: Logger
  readonly #timing: StreamTiming
  readonly #writers = new Map<string, Promise<StreamWriter>>()
  readonly #closed = new AbortController()

  constructor(options: ReplicatedStreamsOptions) {
    this.local = options.local
    this.#group = { ...options, followers: new FollowerSlots() }
    this.#log = options.log
    this.#timing = { ...usualTiming, ...options.timing }
    this.#repairs = new Repairs(options.log)
    options.local.onDamaged = (key, sha256) =>
      this.#repairs.request(streamName(key), () =>
        this.replace(key, { sha256, holders: [] }, this.#closed.signal),
      )
    options.peers.serve('/streams/', streamHandler(options.local, this.#timing.beatMs))
  }

  async append(key: StreamKey, records: readonly object[], copies: 1 | 2, { ignoreFloor = false } = {}) {
    const lines = Buffer.from(records.map((record) => JSON.stringify(record) + '\n').join(''))
    if (!ignoreFloor) this.local.admitAppend(key, lines.length)
    if (records.length === 0) return { size: (await this.local.file(key)).size, copies: 1 }
    return (await this.#writer(key)).append(lines, copies)
  }

  async setLive(key: StreamKey, rows: readonly object[]): Promise<void> {
    const file = await (rows.length > 0 ? this.local.file(key) : this.local.find(key))
    await file?.setLive(rows)
  }

  async size(key: StreamKey): Promise<number | undefined> {
    return (await this.local.find(key))?.size
  }

  read(key: StreamKey, options: StreamRead): AsyncIterable<StreamRecord> {
    const { signal } = this.#closed
    const records = new StreamReader(this.local, this.#group, this.#timing, key, options, signal).records()
    const holder = options.sealed?.holders.find(isStorageHolder)
    return holder && options.sealed
      ? this.#afterDownload(key, holder, options.sealed.sha256, records)
      : records
  }

  /** Tails and searches need a local file. Garbage collection deletes it again. */
  async *#afterDownload(
    key: StreamKey,
    holder: string,
    sha256: string,
    records: AsyncIterable<StreamRecord>,
  ) {
    const name = streamName(key)
    const download = async () => {
      const here = await this.local.find(key)
      if (here?.sealed && !here.isDamaged) return
      const file = await this.#group.outputStorage?.open(holder, sha256)
      if (file) await this.local.receive(key, file.body, sha256).finally(() => file.body.destroy())
    }
    const running = this.#downloads.get(name) ?? download().finally(() => this.#downloads.delete(name))
    this.#downloads.set(name, running)
    await running
    yield* records
  }

  async seal(key: StreamKey, signal?: AbortSignal) {
    const pendingWriter = this.#writer(key)
    const writer = await pendingWriter
    const sealed = await writer.seal(signal)
    const name = streamName(key)
    const forget = () => this.#writers.get(name) === pendingWriter && this.#writers.delete(name)
    // With only one replica, the writer stays in memory until background replication has ended.
    if (sealed.holders.length > 1) forget()
    else void writer.copied.then(forget)
    return sealed
  }

  /** Copies a sealed stream to this node. */
  async fetch(key: StreamKey, wanted: Wanted, signal: AbortSignal): Promise<void> {
    if (!(await this.local.find(key))) await this.replace(key, wanted, signal)
  }

  /** Like `fetch`, but overwrites the local copy. */
  replace(key: StreamKey, wanted: Wanted, signal: AbortSignal): Promise<void> {
    const until = AbortSignal.any([signal, this.#closed.signal])
    return this.#repairs.run(streamName(key), () =>
      fetchStream(this.local, this.#group, key, wanted, { signal: until, idleMs: this.#timing.idleMs }),
    )
  }

  /** Delete this agent's copy of one stream. */
  async remove(key: StreamKey): Promise<void> {
    const name = streamName(key)
    const writer = this.#writers.get(name)
    this.#writers.delete(name)
    await (await writer)?.close()
    await this.local.remove(key)
  }

  /** Stops all readers and replication. */
  async close(): Promise<void> {
    this.#closed.abort()
    await Promise.all([...this.#writers.values()].map(async (writer) => (await writer).close()))
    this.#writers.clear()
    await this.local.close()
  }

  #writer(key: StreamKey): Promise<StreamWriter> {
    const name = streamName(key)
    const known = this.#writers.get(name)
    if (known) return known
    const pendingWriter = this.local
      .file(key)
      .then((file) => new StreamWriter(file, name, this.#group, this.#timing, this.#log))
    this.#writers.set(name, pendingWriter)
    pendingWriter.catch(() => this.#writers.delete(name))
    return pendingWriter
  }
}
