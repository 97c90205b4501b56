import { createHash } from 'node:crypto'
import { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { ProblemError } from '../../contract/index.ts'
import type { PeerResponse, Peers } from '../cluster/cluster.ts'

/** The store's view of the other agents. */
export interface Group {
  readonly peers: Peers
  readonly self: string
  /** Returns the IDs of all nodes, including this one. */
  readonly nodes: () => readonly string[]
}

const day = 24 * 60 * 60 * 1000

export const othersOf = (group: Group): string[] => group.nodes().filter((node) => node !== group.self)

/** Rendezvous hashing: each key has its own stable order of nodes, and a node that leaves moves only its own keys. */
export function ranked(key: string, nodes: readonly string[]): string[] {
  const score = (node: string) => createHash('sha256').update(`${node}\n${key}`).digest('hex')
  return nodes
    .map((node) => ({ node, score: score(node) }))
    .sort((a, b) => (a.score < b.score ? 1 : -1))
    .map(({ node }) => node)
}

/** Filters out unreachable nodes, unless none would be left. The leader's view may be wrong or missing. */
export function living(group: Pick<Group, 'peers'>, nodes: readonly string[]): readonly string[] {
  const judged = group.peers.liveness()
  const alive = nodes.filter((node) => judged.get(node)?.liveness !== 'unreachable')
  return alive.length > 0 ? alive : nodes
}

/** Whether all other nodes are unreachable or low on disk. Waiting for a second replica is then pointless, and repair adds it later. */
export const isAlone = (group: Group): boolean =>
  othersOf(group).every((node) => {
    const { liveness, usage } = group.peers.liveness().get(node) ?? {}
    return liveness === 'unreachable' || !!usage?.disk_low
  })

/** Returns the candidate nodes for a second replica of `key`, best first. */
export function placesFor(group: Group, key: string): readonly string[] {
  return living(group, ranked(key, othersOf(group)))
}

/** Drains a response body, so that the connection can be reused. */
export function discard(response: PeerResponse): void {
  response.body.on('error', () => undefined).resume()
}

/** Reads a small JSON response. Throws if it is too large. */
export async function readJson(response: PeerResponse, idleMs = 5_000): Promise<unknown> {
  const parts: Buffer[] = []
  let bytes = 0
  for await (const chunk of chunksOf(response.body, idleMs)) {
    bytes += chunk.length
    if (bytes > 64 * 1024) throw new ProblemError('internal', 'Another agent sent more data than expected.')
    parts.push(chunk)
  }
  return JSON.parse(Buffer.concat(parts).toString())
}

/** Yields the chunks of a body. Throws if the peer sends nothing for `idleMs`. */
export async function* chunksOf(
  body: Readable,
  idleMs: number,
  signal?: AbortSignal,
): AsyncGenerator<Buffer> {
  const abort = () => body.destroy(new Error('aborted'))
  const stalled = () =>
    body.destroy(new ProblemError('node_unreachable', 'Another agent stopped sending data.'))
  signal?.addEventListener('abort', abort, { once: true })
  let timer = setTimeout(stalled, idleMs)
  try {
    signal?.throwIfAborted()
    for await (const chunk of body) {
      clearTimeout(timer)
      yield chunk as Buffer
      timer = setTimeout(stalled, idleMs)
    }
  } finally {
    clearTimeout(timer)
    signal?.removeEventListener('abort', abort)
    body.on('error', () => undefined).destroy()
  }
}

/** Sends a body of any length with PUT. It times out only when it stops making progress. */
export async function send(
  group: Group,
  node: string,
  path: string,
  chunks: AsyncIterable<Buffer>,
  options: { readonly idleMs: number; readonly signal?: AbortSignal },
): Promise<PeerResponse> {
  const stalled = new AbortController()
  const timer = setTimeout(() => stalled.abort(new ProblemError('node_unreachable')), options.idleMs)
  const body = streamOf(async function* () {
    for await (const chunk of chunks) {
      timer.refresh()
      yield chunk
    }
    timer.refresh()
  })
  body.on('error', () => undefined)
  const signal = options.signal ? AbortSignal.any([options.signal, stalled.signal]) : stalled.signal
  try {
    return await group.peers.request(node, { method: 'PUT', path, body, signal, timeoutMs: day })
  } finally {
    clearTimeout(timer)
    body.destroy()
  }
}

/** Wraps a generator in a Readable. The generator's signal aborts as soon as the reader goes away. */
export function streamOf(make: (signal: AbortSignal) => AsyncGenerator<Buffer>): Readable {
  const gone = new AbortController()
  const chunks = make(gone.signal)
  return new Readable({
    highWaterMark: 256 * 1024,
    read() {
      chunks.next().then(
        (next) => this.push(next.done ? null : next.value),
        (error: Error) => this.destroy(error),
      )
    },
    destroy(error, done) {
      gone.abort()
      chunks.return(undefined).then(
        () => done(error),
        () => done(error),
      )
    },
  })
}

/** Resolves to true after `ms`, or to false as soon as the signal aborts. */
export async function pause(ms: number, signal?: AbortSignal): Promise<boolean> {
  try {
    await sleep(ms, undefined, signal ? { signal } : {})
    return true
  } catch {
    return false
  }
}

/** Returns the result of `work`, or undefined as soon as the signal aborts. The work is not cancelled. */
export function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const abort = () => resolve(undefined)
    if (signal.aborted) abort()
    signal.addEventListener('abort', abort, { once: true })
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort))
  })
}
