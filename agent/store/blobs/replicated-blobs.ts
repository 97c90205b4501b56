import { Readable } from 'node:stream'
import pLimit from 'p-limit'
import type { Logger } from 'pino'
import { retryDelay } from '../../../contract/api/retry-delay.ts'
import { failedWith, ProblemError } from '../../../contract/index.ts'
import { blobHandler } from './blob-handler.ts'
import { Damaged } from './block-sums.ts'
import { Repairs } from '../damage-repairs.ts'
import { type LocalBlobs, type Range } from './local-blobs.ts'
import { missingData } from '../../../contract/cluster/backup.ts'
import type { Blobs, TransferOptions } from '../store.ts'
import {
  chunksOf,
  discard,
  type Group,
  living,
  othersOf,
  pause,
  placesFor,
  send,
  streamOf,
  isAlone,
} from '../peer-io.ts'
import { isStorageHolder } from '../../state/output-storage.ts'
import type { OutputStorage } from '../output-storage.ts'

export interface ReplicatedBlobsOptions extends Group {
  readonly local: LocalBlobs
  readonly log?: Logger
  readonly outputStorage?: Pick<OutputStorage, 'open'>
  /** How long a transfer may be idle before it is cancelled, in ms. */
  readonly idleMs?: number
  /** The initial delay before retrying all nodes, in ms. */
  readonly retryMs?: number
  /** How long a started download waits for a replica to come back, in ms. */
  readonly patienceMs?: number
}

/** Transfers of up to this many bytes share a few connections. */
const smallFile = 1 << 20

/** An open response from a replica. */
interface Source {
  readonly node: string
  readonly size: number
  readonly body: Readable
}

/** Stores files by digest on this agent, and replicates them to others on request. */
export class ReplicatedBlobs implements Blobs {
  readonly local: LocalBlobs
  readonly #group: ReplicatedBlobsOptions
  readonly #idleMs: number
  readonly #retryMs: number
  readonly #timeoutMs: number
  readonly #closed = new AbortController()
  readonly #repairs: Repairs
  /** Limits concurrency, so that small files reuse connections. Connecting takes longer than sending one. */
  readonly #inTurn = pLimit(8)

  constructor(options: ReplicatedBlobsOptions) {
    this.local = options.local
    this.#group = options
    this.#idleMs = options.idleMs ?? 30_000
    this.#retryMs = options.retryMs ?? 250
    this.#timeoutMs = options.patienceMs ?? 30_000
    options.peers.serve('/blobs/', blobHandler(options.local))
    this.#repairs = new Repairs(options.log)
    options.local.onDamaged = (sha256) => this.#repairs.request(sha256, () => this.replace(sha256, []))
  }

  /** Stores a file again, from the intact blocks of all replicas. On failure, a corrupt local file stays: part of it may be useful. */
  replace(sha256: string, holders: readonly string[]): Promise<void> {
    return this.#repairs.run(sha256, async () => {
      const sources = () => [...this.#sources(holders), this.#group.self]
      const { body } = await this.#openOn(sha256, sources, { start: 0, end: Infinity })
      await this.local.put(body, { sha256 }).finally(() => body.destroy())
    })
  }

  put(source: Readable, promised?: { readonly sha256?: string }) {
    return this.local.put(source, promised)
  }

  get device() {
    return this.local.device
  }

  adopt(file: string, sha256: string) {
    return this.local.adopt(file, sha256)
  }

  size(sha256: string) {
    return this.local.size(sha256)
  }

  read(sha256: string, range?: Range) {
    return this.local.read(sha256, range)
  }

  sweep(sha256: string, untouchedSince: number) {
    return this.local.sweep(sha256, untouchedSince)
  }

  async replicate(
    sha256: string,
    signal?: AbortSignal,
    together = sha256,
    options: TransferOptions = {},
  ): Promise<string[]> {
    const here = this.local.touch(sha256)
    if (here === undefined) throw new ProblemError('not_found', `File ${sha256} not found on this agent.`)
    const until = this.#until(signal)
    for (let retries = 0; ; retries++) {
      if (othersOf(this.#group).length === 0) return [this.#group.self]
      const give = () =>
        this.#giveOne(placesFor(this.#group, together, options.preferred), sha256, here, until)
      const node = await (here > smallFile ? give() : this.#inTurn(give))
      if (node) options.onProgress?.(here)
      if (node) return [this.#group.self, node]
      const wait = retryDelay(retries, { first: this.#retryMs, longest: 5000 })
      if (isAlone(this.#group) || !(await pause(wait, until))) return [this.#group.self]
    }
  }

  async copyTo(sha256: string, nodes: readonly string[]): Promise<void> {
    const bytes = (await this.size(sha256)) ?? 0
    const others = living(this.#group, othersOf(this.#group)).filter((node) => nodes.includes(node))
    await Promise.all(others.map((node) => this.#give(node, sha256, bytes, this.#until())))
  }

  /** Sends the file to the first node that accepts it, and returns that node. */
  async #giveOne(places: readonly string[], sha256: string, bytes: number, until: AbortSignal) {
    for (const node of places) {
      if (until.aborted) break
      if (await this.#give(node, sha256, bytes, until)) return node
    }
    return undefined
  }

  /** Sends the file to a node. Returns whether the node has stored it. */
  async #give(node: string, sha256: string, bytes: number, signal: AbortSignal): Promise<boolean> {
    const path = `/blobs/${sha256}`
    let damage: unknown
    const chunks = async function* (all: AsyncIterable<Buffer>) {
      try {
        yield* all
      } catch (error) {
        damage = error
        throw error
      }
    }
    try {
      const head = await this.#group.peers.request(node, { method: 'HEAD', path, signal }).catch(absent)
      if (head) discard(head)
      if (Number(head?.headers['x-size']) === bytes) return true
      discard(
        await send(this.#group, node, path, chunks(this.local.chunks(sha256)), {
          idleMs: this.#idleMs,
          signal,
        }),
      )
      return true
    } catch {
      // Sending it elsewhere would not help.
      if (damage instanceof Damaged) throw damage
      return false
    }
  }

  /** `bytes` is the size of the whole file whatever range is read. */
  async open(
    sha256: string,
    holders: readonly string[],
    range: Range = { start: 0, end: Infinity },
  ): Promise<{ bytes: number; body: Readable }> {
    const here = (await this.local.size(sha256)) === undefined ? [] : [this.#group.self]
    const [{ outputStorage }, holder] = [this.#group, holders.find(isStorageHolder)]
    if (holder && outputStorage && !here.length) return outputStorage.open(holder, sha256, range)
    const sources = () => [...here, ...(holder ? [holder] : []), ...this.#sources(holders)]
    return this.#openOn(sha256, sources, range).catch((error: unknown) => {
      if (!isAbsent(error) || this.#group.nodes().some((node) => holders.includes(node))) throw error
      throw missingData(
        `File ${sha256.slice(0, 12)}`,
        'Upload it again, or rerun the job that created it.',
        'not_found',
      )
    })
  }

  async #openOn(
    sha256: string,
    sources: () => string[],
    range: Range,
  ): Promise<{ bytes: number; body: Readable }> {
    const gone = new AbortController()
    const until = this.#until(gone.signal)
    const first = await this.#find(sha256, sources(), range, until)
    const end = Math.min(range.end, first.size - 1)
    const body = streamOf(() => this.#relay(sha256, sources, first, { ...range, end }, until))
    // Release the connection even if the body is never read.
    body.once('close', () => {
      gone.abort()
      first.body.destroy()
    })
    return { bytes: first.size, body }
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
  async #find(sha256: string, nodes: readonly string[], range: Range, signal: AbortSignal): Promise<Source> {
    let [unreachable, isDamaged] = [0, false]
    const todo = [...nodes]
    for (const node of todo) {
      try {
        const { bytes, body } = await this.#ask(node, sha256, range, signal)
        return { node, size: bytes, body: body.on('error', () => undefined) }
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

  async #ask(node: string, sha256: string, range: Range, signal: AbortSignal) {
    const { self, peers, outputStorage } = this.#group
    if (outputStorage && isStorageHolder(node)) return outputStorage.open(node, sha256, range)
    if (node === self) {
      const { bytes, chunks } = await this.local.open(sha256, range)
      return { bytes, body: Readable.from(chunks, { objectMode: false }) }
    }
    const headers = {
      range: `bytes=${range.start}-${Number.isFinite(range.end) ? range.end : ''}`,
      ...(range.unverified && { 'x-unverified': '1' }),
    }
    const response = await peers.request(node, { method: 'GET', path: `/blobs/${sha256}`, headers, signal })
    return { bytes: Number(response.headers['x-size']), body: response.body }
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
    const here = this.local.touch(sha256)
    if (here !== undefined) return options.onProgress?.(here)
    const { body, bytes } = await this.open(sha256, holders)
    await this.local.put(body, { sha256 }).finally(() => body.destroy())
    options.onProgress?.(bytes)
  }

  verify(sha256: string, signal?: AbortSignal) {
    return this.local.verify(sha256, signal)
  }

  /** Cancels all transfers. */
  async close(): Promise<void> {
    this.#closed.abort(new ProblemError('node_unreachable', 'This agent is stopping.'))
    await this.local.close()
  }

  #until(signal?: AbortSignal): AbortSignal {
    return signal ? AbortSignal.any([signal, this.#closed.signal]) : this.#closed.signal
  }
}

const isAbsent = (error: unknown) => failedWith(error, 'not_found')

function absent(error: unknown): undefined {
  if (!isAbsent(error)) throw error
}
