import type { Logger } from 'pino'
import { failedWith } from '../../../contract/index.ts'
import { itemsOfTask, liveItems } from '../../state/replicated-content.ts'
import type { TrackingStore } from '../../tracking/store.ts'
import { archivedTask } from '../metadata/archive.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { isSurplusOn } from '../../state/replication.ts'
import type { HeldBlob } from '../blobs/local-blobs.ts'
import { ClockJumps } from './clock-jumps.ts'
import type { Incoming } from '../blobs/incoming-blobs.ts'
import { grace, isUselessStream, manifestsOf, mayBeSwept, namedBlobs } from './repair-plan.ts'
import { getStreamsBack, MissingBlobs } from './missing-replicas.ts'
import { resourceOf } from '../../state/references.ts'
import { inventory } from './inventory.ts'
import { pause, unlessAborted } from '../peer-io.ts'
import type { ReplicatedBlobs } from '../blobs/replicated-blobs.ts'
import type { ReplicatedStreams } from '../streams/replicated-streams.ts'
import { streamName } from '../streams/local-streams.ts'
import { ContentChanges } from './content-changes.ts'
import { blobsOfTree } from '../trees/manifest.ts'
import { setImmediate } from 'node:timers/promises'
import { period } from '../../time/time-scale.ts'

/** A sweep lets Raft run after this many ms. Deleting a large dataset takes seconds. */
const sliceMs = 50

export interface RepairAndGcOptions {
  readonly cluster: Pick<Cluster, 'self' | 'state' | 'archive' | 'barrier' | 'onApplied'>
  readonly blobs: ReplicatedBlobs
  readonly streams: ReplicatedStreams
  readonly tracking?: Pick<TrackingStore, 'blobs'> & {
    readonly spool?: Pick<TrackingStore['spool'], 'blobs'>
  }
  readonly log: Logger
  /** Downloads in progress, some of which are only passed on to Docker. */
  readonly incoming?: Pick<Incoming, 'passing'>
  /** Wall clock, compared with file times. */
  readonly now?: () => number
  /** Returns monotonic milliseconds. */
  readonly steady?: () => number
  readonly collectEveryMs?: number
}

/** Deletes unreferenced data and surplus replicas, and fetches files that this node has lost, in the background. */
export class RepairAndGc {
  readonly #options: RepairAndGcOptions
  readonly #self: string
  readonly #now: () => number
  readonly #jumps: ClockJumps
  readonly #stopped = new AbortController()
  /** The touch time of each file when it was last seen referenced. */
  #released = new Map<string, number>()
  readonly #changes: ContentChanges
  #running: Promise<unknown> | undefined

  constructor(options: RepairAndGcOptions) {
    this.#options = options
    this.#self = options.cluster.self.node
    this.#now = options.now ?? Date.now
    this.#changes = new ContentChanges(options.cluster, options.blobs, this.#now)
    const unsubscribe = options.cluster.onApplied(
      (applied) => void this.#quietly('failed to record new files', () => this.#changes.notice(applied)),
    )
    this.#stopped.signal.addEventListener('abort', unsubscribe)
    this.#jumps = new ClockJumps(this.#now, options.steady ?? (() => performance.now()))
  }

  start(): void {
    this.#running ??= this.#collecting()
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#running
    await this.#changes.published.idle()
  }

  async #collecting(): Promise<void> {
    const { blobs, cluster, collectEveryMs = 15 * 60_000 } = this.#options
    let [took, ended] = [0, performance.now()]
    while (await pause(Math.min(collectEveryMs, period(5000)), this.#stopped.signal)) {
      if (blobs.local.space.low())
        await this.#quietly('failed to delete partial files', () => blobs.downloads.sweep())
      const began = performance.now()
      // However much is stored, collections take a hundredth of the time, or a tenth while data is replaced or deleted.
      const isDue = began - ended >= Math.max(collectEveryMs, 100 * took)
      if (!isDue && (began - ended < 10 * took || !this.#changes.takeDue())) continue
      const isCurrent = cluster.barrier().then(
        () => true,
        () => false,
      )
      if (!(await unlessAborted(isCurrent, this.#stopped.signal))) {
        this.#changes.schedule()
        continue
      }
      await this.#quietly('garbage collection failed', () => this.collect())
      ended = performance.now()
      took = ended - began
    }
  }

  async #quietly(message: string, work: () => Promise<void>): Promise<void> {
    await work().catch((err: unknown) => {
      if (!this.#stopped.signal.aborted) this.#options.log.warn({ err }, message)
    })
  }

  async *#filesIn(sha256: string, holders: readonly string[]): AsyncGenerator<string> {
    for await (const [blob] of blobsOfTree(this.#options.blobs, { sha256, holders })) yield blob
  }

  /** Deletes unreferenced data, based on an up-to-date state. */
  async collect(): Promise<void> {
    const { cluster, streams, blobs } = this.#options
    await blobs.downloads.sweep()
    // The task of a stream that is written after this time may be missing from the state.
    const began = this.#now()
    // A replica that lags or is being rebuilt lacks rows, and would delete data that is in use.
    await cluster.barrier()
    await this.#quietly('failed to remove deleted data from the cache', () => this.#dropDeleted())
    const streamsHere = new Set<string>()
    for await (const held of streams.local.list()) {
      streamsHere.add(streamName(held))
      const live = cluster.state().tasks.has(held.task)
      const archived = live ? undefined : await archivedTask(cluster.archive(), held.task)
      if (isUselessStream(cluster.state(), this.#self, held, began, archived)) await streams.remove(held)
    }
    const getBack = () => getStreamsBack(cluster, streams, streamsHere, this.#stopped.signal)
    await this.#collectBlobs().finally(() => this.#quietly('logs or metrics were lost on this node', getBack))
  }

  async #dropDeleted(): Promise<void> {
    const { cluster, blobs } = this.#options
    const origins = await blobs.files.cache?.origins()
    if (!origins?.size) return
    for (const origin of origins)
      if (resourceOf(cluster.state(), 'dataset', origin.replace(/^dataset:/, ''))) origins.delete(origin)
    for await (const { sha256 } of inventory({ cluster })) if (origins.delete(sha256) && !origins.size) return
    await blobs.files.cache?.drop(origins)
  }

  async #collectBlobs(): Promise<void> {
    const { cluster, blobs, log } = this.#options
    const unnamed = new Map<string, HeldBlob>()
    for await (const blob of blobs.local.list()) unnamed.set(blob.sha256, blob)
    const missing = new MissingBlobs(unnamed.keys())
    const released = new Map<string, number>()
    const { published } = this.#changes
    await published.beginCollection(this.#now())
    const readNewManifests = await this.#readManifests(unnamed, released, missing)
    for (const [sha256, touched] of this.#released) {
      if (unnamed.has(sha256) && !released.has(sha256)) released.set(sha256, touched)
    }
    const { kept, held, passing } = namedBlobs(cluster.state(), this.#self)
    for (const sha256 of kept) unnamed.delete(sha256)
    // Layers that were only forwarded to the engine get the shorter grace period.
    for (const [sha256, { touched }] of unnamed)
      if (passing.has(sha256) || this.#options.incoming?.passing.has(sha256)) released.set(sha256, touched)
    this.#released = released
    const now = this.#now()
    // After the clock jumps forward, files of uploads and attempts in progress would look abandoned.
    const isTrue = this.#jumps.sinceLast() >= grace.unknown
    let sliceBegan = performance.now()
    for (const blob of unnamed.values()) {
      if (performance.now() - sliceBegan > sliceMs) {
        await setImmediate()
        // New rows may refer to the remaining blobs.
        await readNewManifests()
        for (const sha256 of namedBlobs(cluster.state(), this.#self).kept) unnamed.delete(sha256)
        sliceBegan = performance.now()
        if (!unnamed.has(blob.sha256)) continue
      }
      const isExpired =
        mayBeSwept(blob, released, now) && (isTrue || released.get(blob.sha256) === blob.touched)
      // An import or a repair in progress may need a layer of an image that still exists.
      const isDeleted = !passing.has(blob.sha256) && published.maySweep(blob, now)
      if (blob.isLinked || !(isExpired || blob.isOnlyCached || isDeleted)) continue
      published.forget(blob.sha256)
      if (blobs.local.sweep(blob.sha256, blob.touched))
        log.debug({ sha256: blob.sha256 }, 'deleted an unused file')
    }
    for (const [sha256, holders] of held) missing.check(sha256, holders)
    await missing.getBack((...file) => blobs.fetch(...file, { priority: 'repair' }), this.#stopped.signal)
  }

  /**
   * Removes the blobs that manifests reference from `unnamed`. An unreadable manifest fails the round only if this agent
   * is one of its replicas, because other nodes may be offline for months. Rows that are added meanwhile are read too.
   * For archived experiments, only the manifests that this agent has or should have are read.
   * @returns A function that reads the rows added since. A sweep must call it whenever it has awaited anything.
   */
  async #readManifests(
    unnamed: Map<string, HeldBlob>,
    released: Map<string, number>,
    missing: MissingBlobs,
  ): Promise<() => Promise<void>> {
    const { cluster } = this.#options
    const read = new Set<string>()
    const name = (sha256: string) => {
      const held = unnamed.get(sha256)
      if (held) released.set(sha256, held.touched)
      unnamed.delete(sha256)
    }
    const isNeeded = ([sha256, holders]: [string, readonly string[]]) =>
      !isSurplusOn(cluster.state(), this.#self, { sha256, holders })
    const readAll = async (manifests: Iterable<[string, readonly string[]]>) => {
      for (const [manifest, holders] of manifests) {
        if (read.has(manifest)) continue
        this.#stopped.signal.throwIfAborted()
        read.add(manifest)
        name(manifest)
        const isOurs = holders.includes(this.#self)
        if (isOurs) missing.check(manifest, holders)
        try {
          for await (const sha256 of this.#filesIn(manifest, holders)) {
            name(sha256)
            if (isOurs) missing.check(sha256, holders)
          }
        } catch (error) {
          this.#stopped.signal.throwIfAborted()
          // A manifest that every node has lost no longer protects any blobs.
          const isLost = failedWith(error, 'not_found')
          if (isOurs && !isLost) throw error
        }
      }
    }
    // The spool comes first, so that no file is missed if it is forwarded meanwhile.
    for (const sha256 of this.#options.tracking?.spool?.blobs() ?? []) name(sha256)
    for await (const { sha256, holders } of this.#options.tracking?.blobs() ?? []) {
      if (isNeeded([sha256, holders])) name(sha256)
      if (holders.includes(this.#self)) missing.check(sha256, holders)
    }
    // List the live manifests first, so that none is missed if it is restored or archived meanwhile.
    const before = manifestsOf(liveItems(cluster.state(), 'tree'))
    for await (const { tasks } of cluster.archive().newestFirst()) {
      const archived = manifestsOf(tasks.flatMap((task) => [...itemsOfTask(task)]))
      // After a recovery, this node can have files that are recorded under its former ID.
      await readAll(
        [...archived].filter(
          (tree) => tree[1].includes(this.#self) || (unnamed.has(tree[0]) && isNeeded(tree)),
        ),
      )
    }
    await readAll([...before].filter(isNeeded))
    const next = () =>
      [...manifestsOf(liveItems(cluster.state(), 'tree'))].filter(
        (tree) => !read.has(tree[0]) && isNeeded(tree),
      )
    const readNew = async () => {
      for (let todo = next(); todo.length > 0; todo = next()) await readAll(todo)
    }
    await readNew()
    return readNew
  }
}
