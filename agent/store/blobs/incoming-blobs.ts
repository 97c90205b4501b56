import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { ProblemError } from '../../../contract/index.ts'
import { discard, type Group, living, othersOf, ranked, streamOf } from '../peer-io.ts'
import { sendBlob } from './blob-handler.ts'
import type { Download } from './download.ts'
import type { Range } from './local-blobs.ts'
import type { ReplicatedBlobs } from './replicated-blobs.ts'
import type { Content } from './transfer/transfers.ts'

export interface IncomingOptions extends Group {
  readonly blobs: Pick<ReplicatedBlobs, 'open' | 'local' | 'downloads' | 'transfers'>
  readonly retryMs?: number
  /** How long a download may stall before it fails, in ms. */
  readonly patienceMs?: number
  /** How long a download continues without readers, in ms. */
  readonly lingerMs?: number
  /** How long a source waits for more data when it has no more than the requester, in ms. */
  readonly growMs?: number
}

/** Opens a file that no node has yet, starting at offset `at`. */
export type Origin = (at: number, signal: AbortSignal) => Promise<Readable>

/** How many nodes may read a file from this node at once. Further nodes are redirected to those readers. */
const readersAtOnce = 1
/** A file that this node only passes on stays for this many ms after a read began, for other nodes and for retries. */
const forwardingMs = 3600_000

/**
 * Downloads large files once, however many readers they have, and forwards them to other agents while they arrive.
 * Nodes form a chain, so all of them get a file in little more than one transfer time. Downloads resume after a crash.
 */
export class Incoming {
  readonly #options: IncomingOptions
  /** The nodes that are reading each file from this node. */
  readonly #readers = new Map<string, string[]>()

  constructor(options: IncomingOptions) {
    this.#options = options
    options.peers.serve('/incoming/', (from, request, response) => this.#serve(from, request, response))
  }

  /**
   * Reads a file locally, or streams it from its replicas and other downloaders. With an origin, one node fetches from
   * there and the others fetch from that node.
   */
  async read(
    sha256: string,
    bytes: number,
    holders: readonly string[],
    range: Range = { start: 0, end: Infinity },
    origin?: Origin,
  ): Promise<{ bytes: number; body: Readable }> {
    const { blobs } = this.#options
    // Using a replica must not delay its collection after the image is deleted.
    if (!holders.includes(this.#options.self)) blobs.local.leases.takeFor(sha256, forwardingMs)
    if (blobs.local.has(sha256)) return blobs.open(sha256, holders, range)
    const download = blobs.downloads.find(sha256) ?? this.#begin(sha256, bytes, holders, origin)
    const end = Math.min(range.end, download.bytes - 1)
    return { bytes, body: streamOf((signal) => download.read({ start: range.start, end }, signal)) }
  }

  #begin(sha256: string, bytes: number, holders: readonly string[], origin: Origin | undefined): Download {
    const { blobs, retryMs = 500, patienceMs = 60_000, lingerMs = 30_000 } = this.#options
    return blobs.downloads.start({
      sha256,
      bytes,
      source: ({ at, failed, signal }) =>
        origin
          ? this.#sourceOrOrigin(sha256, at, origin, failed, signal)
          : this.#source(sha256, at, holders, failed, signal),
      timing: { retryMs, patienceMs, lingerMs },
    })
  }

  /** Finds a source for the rest of a file: an idle replica, then a node that a replica redirects to, then any node. */
  async #source(
    sha256: string,
    at: number,
    holders: readonly string[],
    failed: ReadonlySet<string>,
    signal: AbortSignal,
  ): Promise<Content & { node: string }> {
    const { self } = this.#options
    const others = othersOf(this.#options)
    const known = ranked(
      self,
      living(
        this.#options,
        holders.filter((node) => others.includes(node)),
      ),
    )
    const first = [...known.filter((node) => !failed.has(node)), ...known.filter((node) => failed.has(node))]
    const tried = new Set([self])
    for (const todo = [...first]; todo.length > 0;) {
      const node = todo.shift() ?? ''
      if (tried.has(node)) continue
      tried.add(node)
      const answer = await this.#ask(node, sha256, at, 'wait', signal)
      if (answer && 'body' in answer) return { ...answer, node }
      if (answer) todo.unshift(...answer.others.filter((other) => !failed.has(other)))
    }
    // All sources are busy or have no new data. Make a replica, or any node that has the file now, accept another reader.
    for (const node of new Set([...first, ...others])) {
      const answer = await this.#ask(node, sha256, at, 'insist', signal)
      if (answer && 'body' in answer) return { ...answer, node }
    }
    throw new ProblemError('node_unreachable', `No reachable agent has file ${sha256}.`)
  }

  /**
   * Prefers a node that has or is downloading the file, and falls back to the origin. If several nodes start together,
   * the first in rendezvous order uses the origin without waiting, and the others wait for it.
   */
  async #sourceOrOrigin(
    sha256: string,
    at: number,
    origin: Origin,
    failed: ReadonlySet<string>,
    signal: AbortSignal,
  ): Promise<Content & { node: string }> {
    const { self } = this.#options
    const order = ranked(sha256, this.#options.nodes())
    const alive = new Set(living(this.#options, othersOf(this.#options)))
    const todo = order.filter((node) => alive.has(node) && !failed.has(node))
    const patient = new Set(order.slice(0, order.indexOf(self)))
    const busy: string[] = []
    for (const tried = new Set([self]); todo.length > 0;) {
      const node = todo.shift() ?? ''
      if (tried.has(node)) continue
      tried.add(node)
      const answer = await this.#ask(node, sha256, at, patient.has(node) ? 'wait' : 'now', signal)
      if (answer && 'body' in answer) return { ...answer, node }
      if (!answer) continue
      busy.push(node)
      // These nodes already have a source, so waiting for them cannot deadlock.
      const others = answer.others.filter((other) => !failed.has(other))
      for (const other of others) patient.add(other)
      todo.unshift(...others)
    }
    for (const node of busy) {
      const answer = await this.#ask(node, sha256, at, 'insist', signal)
      if (answer && 'body' in answer) return { ...answer, node }
    }
    return { node: 'origin', body: await origin(at, signal) }
  }

  /** `wait` lets the node wait briefly for more data, `now` does not, and `insist` overrides its reader limit. */
  async #ask(
    node: string,
    sha256: string,
    at: number,
    how: 'wait' | 'now' | 'insist',
    signal: AbortSignal,
  ): Promise<Content | { others: string[] } | undefined> {
    const headers = { range: `bytes=${at}-`, 'x-ask': how }
    try {
      const response = await this.#options.blobs.transfers.request(node, {
        method: 'GET',
        path: `/incoming/${sha256}`,
        headers,
        signal,
      })
      response.body.on('error', () => undefined)
      if (response.status !== 303) return response
      discard(response)
      return {
        others: String(response.headers['x-others'] ?? '')
          .split(',')
          .filter(Boolean),
      }
    } catch {
      signal.throwIfAborted()
      return undefined
    }
  }

  async #serve(from: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const sha256 = /^\/incoming\/([0-9a-f]{64})$/.exec(request.url ?? '')?.[1]
    const at = /^bytes=(\d+)-$/.exec(request.headers.range ?? 'bytes=0-')?.[1]
    if (request.method !== 'GET' || sha256 === undefined || at === undefined)
      throw new ProblemError('not_found')
    const how = request.headers['x-ask']
    const readers = this.#readers.get(sha256) ?? []
    if (readers.length >= readersAtOnce && how !== 'insist')
      return void response.writeHead(303, { 'x-others': [...new Set(readers)].join(',') }).end()
    // Register before any await, so that concurrent requests cannot exceed the limit.
    this.#readers.set(sha256, [...readers, from])
    try {
      await this.#send(sha256, Number(at), request, response)
    } finally {
      const left = this.#readers.get(sha256) ?? []
      left.splice(left.indexOf(from), 1)
      if (left.length) this.#readers.set(sha256, left)
      else this.#readers.delete(sha256)
    }
  }

  /** Sends a file from `start`. Throws if no data arrives in time, so that two nodes cannot wait for each other forever. */
  async #send(
    sha256: string,
    start: number,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const { blobs, growMs = 2000 } = this.#options
    const download = blobs.downloads.find(sha256)
    if (!download) return sendBlob(blobs, sha256, request, response)
    const late = AbortSignal.timeout(request.headers['x-ask'] === 'now' ? 0 : growMs)
    if (!(await download.grown(start, late).catch(() => 0))) throw new ProblemError('not_found')
    if (blobs.transfers.accepts(request))
      return download.withFile(start, (handle) =>
        blobs.transfers.send(request, response, { handle, start, end: download.bytes }, (...wait) =>
          download.grown(...wait),
        ),
      )
    const body = streamOf((signal) => download.read({ start, end: download.bytes - 1 }, signal))
    await pipeline(body, response.writeHead(206)).catch(() => response.destroy())
  }
}
