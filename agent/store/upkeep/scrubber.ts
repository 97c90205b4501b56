import { randomInt } from 'node:crypto'
import { createInterface } from 'node:readline'
import { PassThrough, type Readable } from 'node:stream'
import { json } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import pMap from 'p-map'
import type { Logger } from 'pino'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { StoredItem } from '../../state/storage/replicated-content.ts'
import { needsReplicas } from '../../state/storage/replication.ts'
import { archiveOf } from '../../state/workloads/archive.ts'
import { every } from '../../time/every.ts'
import { period } from '../../time/time-scale.ts'
import { proven } from '../blobs/local-blobs.ts'
import { archivedByDigest, blobsOfItem, type InventorySources, unarchivedItems } from './inventory.ts'
import { discard, pause } from '../peer-io.ts'
import type { ReplicatedBlobs } from '../blobs/replicated-blobs.ts'
import { streamName } from '../streams/local-streams.ts'
import type { ReplicatedStreams } from '../streams/replicated-streams.ts'

export interface ScrubberOptions extends InventorySources {
  readonly cluster: Cluster
  readonly blobs: ReplicatedBlobs
  readonly streams: ReplicatedStreams
  readonly log: Logger
}

/** Is called with the number of bytes that were read, and can delay the reader. */
type Throttle = (bytes: number) => Promise<void>
/** Reads a replica, and throws unless it is intact. */
type Check = (onRead: Throttle) => Promise<unknown>

interface EnsureOptions {
  readonly throttle?: Throttle
  /** The blobs that need not be read again. It is extended. */
  readonly intact?: Set<string>
  /** Collects the digests of the first files that were missing or corrupt. */
  readonly bad?: string[]
  /** The node that is going to record this replica. */
  readonly leaseFor?: string
}

/** A step of a verification. `bytes` is the total read so far, `sha256` is the digest of an item, and `blobs` are those of its first bad blobs. */
export type VerifyEvent =
  | { readonly type: 'progress'; readonly bytes: number }
  | { readonly type: 'repaired' | 'damaged'; readonly sha256: string; readonly blobs?: readonly string[] }

const path = '/ensure-replica'
const verifyPath = '/verify-replicas'
/** A verification reads a blob that several items share only once, if it is at least this large. */
const rememberedBytes = 1024 ** 2
const scrubBytesPerMs = (16 * 1024 ** 2) / 1000
/** Opening a file counts as reading this much. */
const seekBytes = 64 * 1024
const dayMs = 24 * 3600_000
/** A scrub rests this many times as long as it reads. */
const scrubRest = 50
/** A store with more archived workloads than this is scrubbed in small parts, with a rest before each. */
const largeArchive = 1000
/** Limits the size of the node's row. */
const mostDamaged = 1000

/** Verifies this node's replicas and fetches missing or corrupt files: slowly in the background, and on request. */
export class Scrubber {
  readonly #options: ScrubberOptions
  readonly #stopped = new AbortController()
  #running: Promise<unknown> | undefined

  constructor(options: ScrubberOptions) {
    this.#options = options
    options.cluster.peers.serve(path, async (from, request, response) => {
      await this.#ensure((await json(request)) as StoredItem, { leaseFor: from })
      response.end()
    })
    options.cluster.peers.serve(verifyPath, (_from, _request, response) =>
      pipeline(this.#verifyHere(), response),
    )
  }

  start(): void {
    this.#running ??= Promise.all([
      this.#repeat(() => this.scrub(), scrubRest),
      this.#repeat(() => this.retryDamaged(), 1),
    ])
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#running
  }

  /** Resolves when a node has a complete and verified replica of the item. It stays while the caller leases the item's digest. */
  async ensureOn(node: string, { workload: _, ...item }: StoredItem, stopped: AbortSignal): Promise<void> {
    const { self, peers } = this.#options.cluster
    if (node === self.node) return this.#ensure(item, { leaseFor: node })
    const lost = new AbortController()
    const unsubscribe = peers.onLiveness(() => {
      if ((peers.liveness().get(node)?.liveness ?? 'unreachable') === 'unreachable') lost.abort()
    })
    const signal = AbortSignal.any([stopped, lost.signal])
    const timeoutMs = Math.min(dayMs, 120_000 + Math.ceil(item.bytes / 1024))
    const request = { method: 'POST', path, body: JSON.stringify(item), signal, timeoutMs } as const
    discard(await peers.request(node, request).finally(unsubscribe))
  }

  /** Has a node read all its replicas at full speed, and fetch the bad ones again. Throws if it does not finish. */
  async *verify(node: string, signal: AbortSignal): AsyncIterable<VerifyEvent> {
    const { self, peers } = this.#options.cluster
    const input =
      node === self.node
        ? this.#verifyHere()
        : (await peers.request(node, { method: 'POST', path: verifyPath, signal })).body
    try {
      for await (const line of createInterface({ input, signal })) {
        if (line === 'done') return
        yield JSON.parse(line) as VerifyEvent
      }
      throw new Error('The verification was interrupted.')
    } finally {
      input.destroy()
    }
  }

  /** Returns one line of JSON for each event, and then `done`. Destroying the stream ends the work after the current item. */
  #verifyHere(): Readable {
    const lines = new PassThrough()
    const emit = (event: VerifyEvent) => void lines.write(`${JSON.stringify(event)}\n`)
    let bytes = 0
    const report = () => emit({ type: 'progress', bytes })
    const count = async (more: number) => void (bytes += more)
    const intact = new Set<string>()
    const work = async () => {
      await this.#options.cluster.barrier()
      for (const prefix of '0123456789abcdef')
        for (const item of await this.#held([prefix])) {
          if (lines.destroyed) return
          const blobs: string[] = []
          await this.#ensure(item, { throttle: count, intact, bad: blobs }).then(
            () => blobs.length && emit({ type: 'repaired', sha256: item.sha256, blobs }),
            () => emit({ type: 'damaged', sha256: item.sha256, blobs }),
          )
          this.#stopped.signal.throwIfAborted()
        }
    }
    report()
    work()
      .finally(every(1000, report))
      .then(
        () => lines.end('done\n'),
        (error: Error) => lines.destroy(error),
      )
    return lines
  }

  /**
   * Verifies everything, in parts. The first is random, so that restarts starve none. Returns the bytes read since its
   * last rest.
   */
  async scrub(): Promise<number> {
    const isLarge = archiveOf(this.#options.cluster.state()).workloads > largeArchive
    const digits = isLarge ? 2 : 1
    const parts = 16 ** digits
    let bytes = 0
    for (let first = randomInt(parts), part = first; part < first + parts; part++) {
      if (isLarge) {
        await pause(
          Math.min((scrubRest * bytes) / scrubBytesPerMs, (7 * dayMs) / parts),
          this.#stopped.signal,
        )
        bytes = 0
      }
      bytes += await this.#scrubItems(await this.#held([(part % parts).toString(16).padStart(digits, '0')]))
    }
    return bytes
  }

  /** Tries again to repair the replicas that are marked as damaged. Returns the bytes read. */
  async retryDamaged(): Promise<number> {
    const damaged = new Set(this.#damaged())
    const items = damaged.size ? await this.#held([...damaged]) : []
    for (const sha256 of damaged)
      if (!items.some((item) => item.sha256 === sha256)) await this.#mark(sha256, false)
    return this.#scrubItems(items)
  }

  /** After each pass, waits `rest` times as long as its reads took: at least a minute, and at most a week. */
  async #repeat(pass: () => Promise<number>, rest: number): Promise<void> {
    const { signal } = this.#stopped
    for (let ms = 0; await pause(Math.max(period(60_000), Math.min(ms, 7 * dayMs)), signal);)
      try {
        ms = (rest * (await pass())) / scrubBytesPerMs
      } catch (err) {
        ms = 0
        if (!signal.aborted) this.#options.log.warn({ err }, 'scrub failed; retrying')
      }
  }

  /** Returns this node's items whose digests have one of these prefixes, which are all of the same length. */
  async #held(prefixes: readonly string[]): Promise<StoredItem[]> {
    const { node } = this.#options.cluster.self
    const wanted = new Set(prefixes)
    const items: StoredItem[] = []
    const add = ({ workload: _, ...item }: StoredItem) => {
      if (item.holders.includes(node) && needsReplicas(item)) items.push(item)
    }
    const archived = prefixes.map((prefix) => archivedByDigest(this.#options, prefix))
    for (const source of [unarchivedItems(this.#options), ...archived])
      for await (const item of source) {
        this.#stopped.signal.throwIfAborted()
        if (wanted.has(item.sha256.slice(0, prefixes[0]?.length))) add(item)
      }
    return items
  }

  async #scrubItems(items: readonly StoredItem[]): Promise<number> {
    const { signal } = this.#stopped
    let total = 0
    const throttle = async (bytes: number) => {
      total += bytes
      await pause(bytes / scrubBytesPerMs, signal)
    }
    for (const item of items)
      await this.#ensure(item, { throttle }).catch((err: unknown) => {
        signal.throwIfAborted()
        this.#options.log.error({ err, category: item.category, id: item.id }, 'failed to repair a replica')
      })
    return total
  }

  async #ensure(item: StoredItem, { throttle, intact, leaseFor, bad }: EnsureOptions): Promise<void> {
    const { cluster, blobs, streams, log } = this.#options
    const isHolder = item.holders.includes(cluster.self.node)
    const failures: unknown[] = []
    // An item can be deleted during a slow scrub, and its files are then missing for a good reason.
    let current: Promise<StoredItem[]> | undefined
    const isDeleted = async () =>
      isHolder && !leaseFor && !(await (current ??= this.#held([item.sha256]))).length
    const repair = async (sha256: string, check: Check | undefined, fetch: () => Promise<void>) => {
      if (check && (await this.#isIntact(check, throttle))) return
      this.#stopped.signal.throwIfAborted()
      if (await isDeleted()) return
      if (isHolder)
        log.warn({ sha256, id: item.id }, 'a stored file is missing or corrupt; fetching it again')
      if (bad && bad.length < mostDamaged) bad.push(sha256)
      await fetch().catch((error: unknown) => failures.push(error))
    }
    const repairBlob = async (sha256: string) => {
      if (leaseFor) await blobs.local.leaseFor(leaseFor, sha256, item.sha256)
      const check: Check = async (onRead) => {
        if (intact?.has(sha256)) return
        let size = 0
        await blobs.local.scan(sha256, { onProgress: (bytes) => ((size += bytes), onRead(bytes)) })
        if (size >= rememberedBytes) intact?.add(sha256)
      }
      return repair(sha256, check, () => blobs.replace(sha256, item.holders))
    }
    try {
      if (item.form === 'stream') {
        if (leaseFor) await blobs.local.peerLeases.take(leaseFor, streamName(item.key), item.sha256)
        // A copy that is not recorded is fetched again, because a collection may be deleting it.
        const file = isHolder ? await streams.local.find(item.key).catch(() => undefined) : undefined
        const check: Check | undefined =
          file?.sealed &&
          (async (onRead) => {
            for await (const { length } of proven(item.sha256, file.bytes(0, file.size))) await onRead(length)
          })
        await repair(item.sha256, check, () => streams.replace(item.key, item, this.#stopped.signal))
      } else {
        if (item.form === 'tree') await repairBlob(item.sha256)
        await pMap(blobsOfItem(blobs, item), repairBlob, { concurrency: throttle ? 1 : 4 })
      }
    } catch (error) {
      if (!(await isDeleted())) failures.push(error)
    }
    this.#stopped.signal.throwIfAborted()
    if (isHolder || !failures.length) await this.#mark(item.sha256, failures.length > 0)
    if (failures.length) throw failures[0]
  }

  async #isIntact(check: Check, throttle?: Throttle): Promise<boolean> {
    const onRead = async (bytes: number) => {
      await throttle?.(bytes)
      this.#stopped.signal.throwIfAborted()
    }
    try {
      await onRead(seekBytes)
      await check(onRead)
      return true
    } catch {
      return false
    }
  }

  #damaged(): readonly string[] {
    const { cluster } = this.#options
    return cluster.state().nodes.get(cluster.self.node)?.damaged ?? []
  }

  async #mark(sha256: string, damaged: boolean): Promise<void> {
    const { cluster } = this.#options
    const { node } = cluster.self
    const known = this.#damaged()
    if (known.includes(sha256) === damaged || (damaged && known.length >= mostDamaged)) return
    await cluster.propose({ type: 'node.damaged', node, sha256, damaged }, { kind: 'node', node })
  }
}
