import { createHash } from 'node:crypto'
import { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { ProblemError } from '../../contract/index.ts'
import type { PeerResponse, Peers } from '../cluster-interface/cluster.ts'

/** The store's view of the other agents. */
export interface Group {
  readonly peers: Peers
  readonly self: string
  /** Returns the IDs of all nodes, including this one. */
  readonly nodes: () => readonly string[]
}

const day = 24 * 60 * 60 * 1000

export const othersOf = (group: Group): string[] => group.nodes().filter((node) => node !== group.self)

export type Weights = (node: string) => number

/**
 * Weighted rendezvous hashing (Schindelhauer and Schomaker, 2005): each key has its own stable order of nodes, and a node
 * comes first for a share of the keys in proportion to its weight. A node that leaves moves only its own keys.
 */
export function ranked(key: string, nodes: readonly string[], weightOf: Weights = () => 1): string[] {
  const uniform = (node: string) =>
    createHash('sha256').update(`${node}\n${key}`).digest().readUIntBE(0, 6) / 2 ** 48
  return nodes
    .map((node) => ({ node, score: weightOf(node) / -Math.log(uniform(node)) }))
    .sort((a, b) => b.score - a.score)
    .map(({ node }) => node)
}

/** Returns the nodes' present free bytes as weights. A node that has not reported yet gets the average. */
export function freeSpaceOf(peers: Pick<Peers, 'liveness'>): Weights {
  const free = new Map<string, number>()
  for (const [node, { usage }] of peers.liveness())
    if (usage) free.set(node, usage.disk_low ? 0 : usage.disk_free)
  const average = free.values().reduce((sum, bytes) => sum + bytes, 0) / free.size
  return (node) => (free.get(node) ?? average) || 1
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

/** Each agent's first choices for its recently used keys, oldest first. */
const choices = new WeakMap<Peers, Map<string, readonly string[]>>()
const maxKeys = 10_000

/**
 * Returns the candidate nodes for a second replica of `key`, best first. New keys are spread in proportion to free space.
 * A key then stays with its nodes while free space changes. `preferred` nodes have earlier files of the key.
 */
export function placesFor(group: Group, key: string, preferred: readonly string[] = []): readonly string[] {
  const chosen = choices.get(group.peers) ?? new Map<string, readonly string[]>()
  choices.set(group.peers, chosen)
  const others = new Set(ranked(key, othersOf(group), freeSpaceOf(group.peers)))
  const known = [...preferred, ...(chosen.get(key) ?? [])].filter((node) => others.has(node))
  const order = [...new Set([...known, ...others])]
  chosen.delete(key)
  chosen.set(key, order.slice(0, 3))
  if (chosen.size > maxKeys) chosen.delete(chosen.keys().next().value ?? '')
  return living(group, order)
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
