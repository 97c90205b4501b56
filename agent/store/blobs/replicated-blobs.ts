import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import pLimit, { type LimitFunction } from 'p-limit'
import type { Logger } from 'pino'
import { retryDelay } from '../../../contract/api/retry-delay.ts'
import { failedWith, ProblemError } from '../../../contract/index.ts'
import { LocalBlobFiles } from './blob-files.ts'
import { blobHandler } from './blob-handler.ts'
import { BlockSums, Damaged } from './block-sums.ts'
import { Repairs } from '../damage-repairs.ts'
import { type LocalBlobs, type Range, smallBlobBytes } from './local-blobs.ts'
import { missingData } from '../../../contract/cluster/backup.ts'
import { BlobLease } from '../leases/blob-lease.ts'
import type { LeaseSource } from '../leases/local-leases.ts'
import type { Blobs, Lease, Priority, TransferOptions } from '../store.ts'
import {
  chunksOf,
  type Group,
  living,
  othersOf,
  pause,
  placesFor,
  streamOf,
  isAlone,
  unlessAborted,
} from '../peer-io.ts'
import { isStorageHolder } from '../../state/storage/output-storage.ts'
import type { OutputStorage } from '../output-storage.ts'
import type { ExpectedConnections } from '../../net/expected-connections.ts'
import type { Rest } from './download.ts'
import { Downloads } from './downloads.ts'
import { push, type PushOptions } from './push.ts'
import { Bandwidth } from './transfer/bandwidth.ts'
import { type Content, Transfers } from './transfer/transfers.ts'

export interface ReplicatedBlobsOptions extends Group {
  readonly local: LocalBlobs
  readonly log?: Logger
  readonly expected?: ExpectedConnections
  /** Returns the most bytes per second for syncs and repairs. */
  readonly backgroundRate?: () => number | undefined
  readonly outputStorage?: Pick<OutputStorage, 'open'>
  /** How long a transfer may be idle before it is cancelled, in ms. */
  readonly idleMs?: number
  /** The initial delay before retrying all nodes, in ms. */
  readonly retryMs?: number
  /** How long a started download waits for a replica to come back, in ms. */
  readonly patienceMs?: number
}

/** An open response from a replica. */
interface Source extends Content {
  readonly node: string
  readonly size: number
  /** The disk space that the file takes. It is set if `body` has the file's block sums instead of its content. */
  readonly diskBytes?: number | undefined
}

interface Query extends Range {
  readonly priority?: Priority
  /** For a large file: its block sums, or its content on a connection of its own. */
  readonly prefers?: 'sums' | 'connection'
}

type Pushed = Pick<PushOptions, 'sha256' | 'bytes' | 'priority' | 'signal' | 'onArrived' | 'belowFloor'>

const whole: Range = { start: 0, end: Infinity }
/** A read of more than this many bytes makes syncs and repairs yield. */
const longRead = 32 * 1024 ** 2

/** Stores files by digest on this agent, and replicates them to others on request. Writers use it through `lease`. */
export class ReplicatedBlobs implements Blobs {
  readonly local: LocalBlobs
  readonly transfers: Transfers
  readonly downloads: Downloads
  readonly files: LocalBlobFiles
  readonly #group: ReplicatedBlobsOptions
  readonly #idleMs: number
  readonly #retryMs: number
  readonly #timeoutMs: number
  readonly #closed = new AbortController()
  readonly #repairs: Repairs
  /** Small files take turns, so that they reuse connections. Each node has its own queue, because one may be frozen. */
  readonly #queues = new Map<string, LimitFunction>()

  constructor(options: ReplicatedBlobsOptions) {
    this.local = options.local
    this.files = new LocalBlobFiles(this, options.self)
    this.#group = options
    this.#idleMs = options.idleMs ?? 30_000
    this.#retryMs = options.retryMs ?? 250
    this.#timeoutMs = options.patienceMs ?? 30_000
    const bandwidth = new Bandwidth(options.backgroundRate)
    this.transfers = new Transfers({ ...options, bandwidth, idleMs: this.#idleMs })
    this.downloads = new Downloads(this.local, this.transfers, this.files)
    options.peers.serve('/blobs/', blobHandler(this))
    this.#repairs = new Repairs(options.log)
    options.local.onDamaged = (sha256) => this.#repairs.request(sha256, () => this.replace(sha256, []))
  }

  /** Stores a file again, from the intact blocks of all replicas. On failure, a corrupt local file stays: part of it may be useful. */
  async replace(sha256: string, holders: readonly string[]): Promise<void> {
    const sources = () => [...this.#sources(holders), this.#group.self]
    await this.#repairs.run(sha256, () => this.#copy(sha256, sources, { priority: 'repair' }))
    this.local.claim(sha256)
  }

  lease(): Lease {
    return new BlobLease(this)
  }

  addLeaseSource(source: LeaseSource): void {
    this.local.leases.addSource(source)
  }

  put(...args: Parameters<LocalBlobs['put']>) {
    return this.local.put(...args)
  }

  get device() {
    return this.local.device
  }

  size(sha256: string) {
    return this.local.size(sha256)
  }

  read(sha256: string, range?: Range) {
    return this.local.read(sha256, range)
  }

  async replicate(
    sha256: string,
    signal?: AbortSignal,
    together = sha256,
    options: TransferOptions = {},
  ): Promise<string[]> {
    const here = await this.local.size(sha256)
    if (here === undefined) throw new ProblemError('not_found', `File ${sha256} not found on this agent.`)
    const until = this.#until(signal)
    let reported = 0
    const onArrived = (bytes: number) => {
      options.onProgress?.(Math.max(0, bytes - reported))
      reported = Math.max(reported, bytes)
    }
    const file = { sha256, bytes: here, signal: until, priority: options.priority ?? 'foreground', onArrived }
    const hedgeMs = here > smallBlobBytes ? undefined : options.hedgeMs
    for (let retries = 0; ; retries++) {
      if (othersOf(this.#group).length === 0) return [this.#group.self]
      const places = placesFor(this.#group, together, options.preferred)
      const { node, areFull } = await this.#giveHedged(places, file, hedgeMs)
      if (node) onArrived(here)
      if (node) return [this.#group.self, node]
      const wait = retryDelay(retries, { first: this.#retryMs, longest: 5000 })
      // A disk may be full only for a moment. After that, repair adds the replica when there is space.
      const isHopeless = isAlone(this.#group) || (areFull && retries >= 6)
      if (isHopeless || !(await pause(wait, until))) return [this.#group.self]
    }
  }

  async copyTo(sha256: string, nodes: readonly string[], { belowFloor = false } = {}): Promise<string[]> {
    const bytes = (await this.size(sha256)) ?? 0
    const others = living(this.#group, othersOf(this.#group)).filter((node) => nodes.includes(node))
    const file = { sha256, bytes, signal: this.#until(), priority: 'foreground', belowFloor } as const
    const outcomes = await Promise.all(others.map((node) => this.#give(node, file)))
    return others.filter((_, at) => outcomes[at] === 'stored')
  }

  /** The first transfer is not cancelled, because its node may only be slow. */
  async #giveHedged(places: readonly string[], file: Pushed, hedgeMs: number | undefined) {
    const first = this.#giveOne(places, file)
    if (!hedgeMs || (await unlessAborted(first, AbortSignal.timeout(hedgeMs)))) return first
    const sooner = await Promise.race([first, this.#giveOne(places.slice(1), file)])
    return sooner.node ? sooner : first
  }

  /** Sends the file to the first node that accepts it, and returns that node. */
  async #giveOne(places: readonly string[], file: Pushed) {
    let areFull = true
    for (const node of places) {
      if (file.signal.aborted) break
      // A node can become unreachable while the file waits for its turn.
      const give = async () =>
        living(this.#group, places).includes(node) ? this.#give(node, file) : 'failed'
      const outcome = await (file.bytes > smallBlobBytes ? give() : this.#queueOf(node)(give))
      if (outcome === 'stored') return { node }
      areFull &&= outcome === 'full'
    }
    return { areFull }
  }

  #queueOf(node: string): LimitFunction {
    const queue = this.#queues.get(node) ?? pLimit(8)
    this.#queues.set(node, queue)
    return queue
  }

  #give(node: string, file: Pushed) {
    const { local } = this
    const { bandwidth } = this.transfers
    return push(node, {
      ...file,
      group: this.#group,
      local,
      bandwidth,
      idleMs: this.#idleMs,
      retryMs: this.#retryMs,
    })
  }

  /** `bytes` is the size of the whole file whatever range is read. */
  async open(
    sha256: string,
    holders: readonly string[],
    range = whole,
  ): Promise<{ bytes: number; body: Readable }> {
    const here = (await this.local.size(sha256)) === undefined ? [] : [this.#group.self]
    const { outputStorage } = this.#group
    const holder = holders.find(isStorageHolder)
    if (holder && outputStorage && !here.length) return outputStorage.open(holder, sha256, range)
    const sources = () => [...here, ...(holder ? [holder] : []), ...this.#sources(holders)]
    const first = await this.#find(sha256, sources(), range, this.#until()).catch(
      this.#explain(sha256, holders),
    )
    return { bytes: first.size, body: this.#stream(sha256, sources, first, range) }
  }

  /** Returns a `catch` handler that tells what to do about a file whose nodes have all been removed. */
  #explain(sha256: string, holders: readonly string[]) {
    return (error: unknown): never => {
      if (!isAbsent(error) || this.#group.nodes().some((node) => holders.includes(node))) throw error
      throw missingData(
        `File ${sha256.slice(0, 12)}`,
        'Upload it again, or rerun the job that created it.',
        'not_found',
      )
    }
  }

  #stream(sha256: string, sources: () => string[], first: Source, range: Query): Readable {
    const end = Math.min(range.end, first.size - 1)
    const body = streamOf((gone) => {
      const chunks = this.#relay(sha256, sources, first, { ...range, end }, this.#until(gone))
      const priority = range.priority ?? (end - range.start > longRead ? 'foreground' : undefined)
      return priority ? this.transfers.bandwidth.paced(priority, chunks, gone) : chunks
    })
    // Release the connection even if the body is never read.
    return body.once('close', () => first.body.destroy())
  }

  /** Returns the recorded replicas and then all other nodes, because the record may be stale. */
  #sources(holders: readonly string[]): string[] {
    const others = othersOf(this.#group)
    const named = living(
      this.#group,
      holders.filter((node) => others.includes(node)),
    )
    return [...new Set([...named, ...living(this.#group, others), ...others])]
  }

  /** The first of the nodes that answers with the file. */
  async #find(sha256: string, nodes: readonly string[], query: Query, signal: AbortSignal): Promise<Source> {
    let unreachable = 0
    let isDamaged = false
    const todo = [...nodes]
    for (const node of todo) {
      try {
        const { bytes, ...content } = await this.#ask(node, sha256, query, signal)
        content.body.on('error', () => undefined)
        return { ...content, node, size: bytes }
      } catch (error) {
        signal.throwIfAborted()
        if (failedWith(error, 'busy') && (await pause(this.#retryMs, signal))) todo.push(node)
        else if (failedWith(error, 'data_damaged')) isDamaged = true
        else if (!isAbsent(error)) unreachable += 1
      }
    }
    if (isDamaged && !unreachable) throw new Damaged(`File ${sha256}`)
    if (isDamaged)
      throw new ProblemError(
        'node_unreachable',
        `File ${sha256} is corrupt, and no reachable agent has an intact replica.`,
      )
    if (unreachable === 0) throw new ProblemError('not_found', `File ${sha256} not found on any agent.`)
    throw new ProblemError('node_unreachable', `No reachable agent has file ${sha256}.`)
  }

  async #ask(node: string, sha256: string, { prefers, priority, ...range }: Query, signal: AbortSignal) {
    const { self, peers, outputStorage } = this.#group
    if (outputStorage && isStorageHolder(node)) return outputStorage.open(node, sha256, range)
    if (node === self) {
      const { bytes, chunks } = await this.local.open(sha256, range)
      return { bytes, body: Readable.from(chunks, { objectMode: false }) }
    }
    const headers = {
      range: `bytes=${range.start}-${Number.isFinite(range.end) ? range.end : ''}`,
      ...(range.unverified && { 'x-unverified': '1' }),
      ...(priority && { 'x-priority': priority }),
      ...(prefers === 'sums' && { 'x-sums': '1' }),
    }
    const request = { method: 'GET', path: `/blobs/${sha256}`, headers, signal } as const
    const response = await (prefers === 'connection' ? this.transfers : peers).request(node, request)
    const { 'x-size': size, 'x-disk-bytes': diskBytes } = response.headers
    return { ...response, bytes: Number(size), diskBytes: diskBytes ? Number(diskBytes) : undefined }
  }

  /** Yields a range of a file. If a replica fails, the next one continues at the same offset. */
  async *#relay(
    sha256: string,
    sources: () => string[],
    first: Source,
    range: Range,
    signal: AbortSignal,
  ): AsyncGenerator<Buffer> {
    let at = range.start
    let source: Source | undefined = first
    let failed: string[] = []
    let progress = performance.now()
    while (at <= range.end) {
      const before = at
      let problem: unknown = new ProblemError(
        'node_unreachable',
        `The transfer of file ${sha256} was interrupted.`,
      )
      try {
        const nodes = sources().filter((node) => !failed.includes(node))
        source ??= await this.#find(sha256, [...nodes, ...failed], { ...range, start: at }, signal)
        for await (const chunk of chunksOf(source.body, this.#idleMs, signal)) {
          at += chunk.length
          yield chunk
        }
      } catch (error) {
        signal.throwIfAborted()
        problem = error
      }
      if (!source && problem instanceof Damaged) throw problem
      failed = source ? [source.node] : failed
      source = undefined
      if (at > before) progress = performance.now()
      else if (isAbsent(problem) || performance.now() - progress > this.#timeoutMs) throw problem
      else await pause(this.#retryMs, signal)
    }
  }

  async fetch(sha256: string, holders: readonly string[], options: TransferOptions = {}): Promise<void> {
    const here = await this.local.size(sha256)
    if (here !== undefined) return options.onProgress?.(here)
    const storages = holders.filter(isStorageHolder)
    const sources = () => [...storages, ...this.#sources(holders)]
    // The error of a storage says more than that no node has the file.
    if (storages.length) (await this.open(sha256, holders, { start: 0, end: 0 })).body.destroy()
    await this.#copy(sha256, sources, options).catch(this.#explain(sha256, holders))
  }

  /** Stores a file from the sources, also if this node has it. */
  async #copy(sha256: string, sources: () => string[], options: TransferOptions): Promise<void> {
    const { priority = 'foreground', onProgress } = options
    const signal = this.#until(options.signal)
    const first = await this.#find(sha256, sources(), { ...whole, priority, prefers: 'sums' }, signal)
    const { size: bytes, diskBytes } = first
    if (bytes <= smallBlobBytes && diskBytes === undefined) {
      const body = this.#stream(sha256, sources, first, whole)
      await this.local.put(body, { sha256 }).finally(() => body.destroy())
      if (priority !== 'foreground') await this.transfers.bandwidth.pace(priority, bytes, signal)
      return onProgress?.(bytes)
    }
    // Without the sums, the download hashes the file.
    const encoded =
      diskBytes === undefined
        ? void first.body.destroy()
        : await buffer(chunksOf(first.body, this.#idleMs, signal)).catch(() => undefined)
    const source = ({ at, failed, priority, signal }: Rest) => {
      const nodes = sources().toSorted((a, b) => Number(failed.has(a)) - Number(failed.has(b)))
      return this.#find(sha256, nodes, { ...whole, start: at, priority, prefers: 'connection' }, signal)
    }
    const timing = { retryMs: this.#retryMs, patienceMs: this.#timeoutMs, lingerMs: this.#retryMs }
    const sums = BlockSums.decode(sha256, encoded)
    await this.downloads
      .start({ sha256, bytes, diskBytes: diskBytes ?? 0, sums, source, timing })
      .complete(options)
  }

  verify(sha256: string, signal?: AbortSignal) {
    return this.local.verify(sha256, signal)
  }

  /** Cancels all transfers. */
  async close(): Promise<void> {
    this.#closed.abort(new ProblemError('node_unreachable', 'This agent is stopping.'))
    await this.downloads.close()
    await this.local.close()
  }

  #until(signal?: AbortSignal): AbortSignal {
    return AbortSignal.any([this.#closed.signal, ...(signal ? [signal] : [])])
  }
}

const isAbsent = (error: unknown) => failedWith(error, 'not_found')
