import { statSync, unlinkSync } from 'node:fs'
import { mkdir, readdir } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import path from 'node:path'
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { ProblemError } from '../../../contract/index.ts'
import type { LocalBlobs, Range } from './local-blobs.ts'
import { Fetch } from './download.ts'
import { discard, type Group, living, othersOf, ranked, streamOf } from '../peer-io.ts'
import type { Blobs, Space } from '../store.ts'

export interface IncomingOptions extends Group {
  readonly local: LocalBlobs
  /** Reads a stored file, from another node where the local one is damaged. */
  readonly blobs: Pick<Blobs, 'open'>
  /** The agent's data directory. */
  readonly data: string
  readonly space: Space
  /** How long a source may send nothing before another is tried, in ms. */
  readonly idleMs?: number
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
const day = 24 * 60 * 60_000

/**
 * Downloads large files once, however many readers they have, and forwards them to other agents while they arrive.
 * Nodes form a chain, so all of them get a file in little more than one transfer time. Downloads resume after a crash.
 */
export class Incoming {
  readonly #options: IncomingOptions
  readonly #directory: string
  readonly #fetches = new Map<string, Fetch>()
  /** Files fetched from an origin since this agent started. It only forwards them, so they can be deleted early. */
  readonly passing = new Set<string>()
  /** The nodes that are reading each file from this node. */
  readonly #readers = new Map<string, string[]>()
  readonly #closed = new AbortController()

  private constructor(options: IncomingOptions, directory: string) {
    this.#options = options
    this.#directory = directory
    options.peers.serve('/incoming/', (from, request, response) => this.#serve(from, request, response))
  }

  static async open(options: IncomingOptions): Promise<Incoming> {
    const directory = path.join(options.data, 'blobs', 'incoming')
    await mkdir(directory, { recursive: true, mode: 0o700 })
    const incoming = new Incoming(options, directory)
    await incoming.sweep()
    return incoming
  }

  /** Deletes partial downloads that were abandoned a day ago, or at once if disk space is low. */
  async sweep(now = Date.now()): Promise<void> {
    const isLow = this.#options.space.low()
    for (const name of await readdir(this.#directory)) {
      const file = path.join(this.#directory, name)
      // The check and the deletion are synchronous, so no download can start between them.
      const found = this.#fetches.has(name) ? undefined : statSync(file, { throwIfNoEntry: false })
      if (found && (isLow || now - found.mtimeMs > day)) unlinkSync(file)
    }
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
    const { local, blobs } = this.#options
    if (local.touch(sha256) !== undefined) return blobs.open(sha256, holders, range)
    const fetch = this.#fetches.get(sha256) ?? this.#begin(sha256, bytes, holders, origin)
    const end = Math.min(range.end, bytes - 1)
    return { bytes, body: streamOf((signal) => fetch.read({ start: range.start, end }, signal)) }
  }

  /** Cancels all downloads. They resume at the next start. */
  async close(): Promise<void> {
    this.#closed.abort(new ProblemError('node_unreachable', 'This agent is stopping.'))
    await Promise.all([...this.#fetches.values()].map((fetch) => fetch.ended))
  }

  #begin(sha256: string, bytes: number, holders: readonly string[], origin: Origin | undefined): Fetch {
    if (origin) this.passing.add(sha256)
    const {
      local,
      space,
      idleMs = 15_000,
      retryMs = 500,
      patienceMs = 60_000,
      lingerMs = 30_000,
    } = this.#options
    const fetch = new Fetch({
      sha256,
      bytes,
      file: path.join(this.#directory, sha256),
      source: (at, failed, signal) =>
        origin
          ? this.#sourceOrOrigin(sha256, at, origin, failed, signal)
          : this.#source(sha256, at, holders, failed, signal),
      publish: (file) => local.adopt(file, sha256),
      published: (range) => local.chunks(sha256, range),
      space,
      signal: this.#closed.signal,
      timing: { idleMs, retryMs, patienceMs, lingerMs },
    })
    this.#fetches.set(sha256, fetch)
    void fetch.ended.then(() => this.#fetches.delete(sha256))
    return fetch
  }

  /** Finds a source for the rest of a file: an idle replica, then a node that a replica redirects to, then any node. */
  async #source(
    sha256: string,
    at: number,
    holders: readonly string[],
    failed: ReadonlySet<string>,
    signal: AbortSignal,
  ): Promise<{ node: string; body: Readable }> {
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
      if (answer && 'body' in answer) return { node, body: answer.body }
      if (answer) todo.unshift(...answer.others.filter((other) => !failed.has(other)))
    }
    // All sources are busy or have no new data. Make a replica, or any node that has the file now, accept another reader.
    for (const node of new Set([...first, ...others])) {
      const answer = await this.#ask(node, sha256, at, 'insist', signal)
      if (answer && 'body' in answer) return { node, body: answer.body }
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
  ): Promise<{ node: string; body: Readable }> {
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
      if (answer && 'body' in answer) return { node, body: answer.body }
      if (!answer) continue
      busy.push(node)
      // These nodes already have a source, so waiting for them cannot deadlock.
      const others = answer.others.filter((other) => !failed.has(other))
      for (const other of others) patient.add(other)
      todo.unshift(...others)
    }
    for (const node of busy) {
      const answer = await this.#ask(node, sha256, at, 'insist', signal)
      if (answer && 'body' in answer) return { node, body: answer.body }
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
  ): Promise<{ body: Readable } | { others: string[] } | undefined> {
    const headers = { range: `bytes=${at}-`, 'x-ask': how }
    try {
      const response = await this.#options.peers.request(node, {
        method: 'GET',
        path: `/incoming/${sha256}`,
        headers,
        signal,
      })
      response.body.on('error', () => undefined)
      if (response.status !== 303) return { body: response.body }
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
      const body = await this.#rest(sha256, Number(at), how === 'now' ? 0 : (this.#options.growMs ?? 2000))
      response.writeHead(206)
      await pipeline(body, response).catch(() => response.destroy())
    } finally {
      const left = this.#readers.get(sha256) ?? []
      left.splice(left.indexOf(from), 1)
      if (left.length) this.#readers.set(sha256, left)
      else this.#readers.delete(sha256)
    }
  }

  /** Streams a file from `at`. Throws if no data arrives in time, so that two nodes cannot wait for each other forever. */
  async #rest(sha256: string, at: number, withinMs: number): Promise<Readable> {
    const { local } = this.#options
    if (local.touch(sha256) !== undefined) return local.read(sha256, { start: at, end: Infinity })
    const fetch = this.#fetches.get(sha256)
    if (!fetch || !(await fetch.growsBeyond(at, withinMs))) throw new ProblemError('not_found')
    return streamOf((signal) => fetch.read({ start: at, end: fetch.bytes - 1 }, signal))
  }
}
