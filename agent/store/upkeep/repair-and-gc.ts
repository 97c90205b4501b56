import type { Logger } from 'pino'
import { liveItems } from '../../state/storage/replicated-content.ts'
import type { TrackingStore } from '../../tracking/store.ts'
import { archivedTask } from '../metadata/archive.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { archiveOf } from '../../state/workloads/archive.ts'
import type { HeldBlob } from '../blobs/local-blobs.ts'
import { ClockJumps } from './clock-jumps.ts'
import type { Incoming } from '../blobs/incoming-blobs.ts'
import { grace, isUselessStream, manifestsOf, mayBeSwept, namedBlobs } from './repair-plan.ts'
import { ArchivedFiles } from './archived-files.ts'
import { NeededFiles } from './needed-files.ts'
import { forEachInSlices } from '../quota/blob-lists.ts'
import { memoize } from '../../state/core/memoize.ts'
import type { State } from '../../state/state.ts'
import { pacer } from './pacer.ts'
import { resourceOf } from '../../state/core/references.ts'
import { archivedByDigest, unarchivedItems } from './inventory.ts'
import { pause, unlessAborted } from '../peer-io.ts'
import type { ReplicatedBlobs } from '../blobs/replicated-blobs.ts'
import type { ReplicatedStreams } from '../streams/replicated-streams.ts'
import { type HeldStream, streamName } from '../streams/local-streams.ts'
import { ContentChanges } from './content-changes.ts'
import { setImmediate } from 'node:timers/promises'
import { period } from '../../time/time-scale.ts'
import { recentOrLargeUploads } from '../../state/storage/uploads.ts'

/** A sweep lets Raft run after this many ms. Deleting a large dataset takes seconds. */
const sliceMs = 50
/** Full collections are this many ms apart for each archived workload. They find lost files and late surplus copies. */
const fullMsPerRecord = 2000

/** Returns the only uploads that are stored as trees. */
const uploadedOutputs = memoize((blobs: State['blobs']) => [
  ...recentOrLargeUploads({ blobs }, Date.now())
    .toSeq()
    .filter(({ tree }) => !!tree?.from_outputs)
    .keys(),
])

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
  readonly #archived: ArchivedFiles
  /** The number of requests that earlier collections have served. The one at the start is not urgent. */
  #served = 1
  #restores = 0
  /** When the last collection had caught up with the archive, in monotonic ms. */
  #caughtUpAt = 0
  #running: Promise<unknown> | undefined

  constructor(options: RepairAndGcOptions) {
    this.#options = options
    this.#self = options.cluster.self.node
    this.#now = options.now ?? Date.now
    this.#changes = new ContentChanges(options.cluster, options.blobs, this.#now)
    this.#archived = new ArchivedFiles(options.cluster)
    const unsubscribe = options.cluster.onApplied((applied) => {
      if (applied.restored) this.#restores++
      this.#archived.notice(applied)
      void this.#quietly('failed to record new files', () => this.#changes.notice(applied))
    })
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
    let took = 0
    let ended = performance.now()
    let fullAt = ended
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
      const isFull = began - fullAt >= fullMsPerRecord * archiveOf(cluster.state()).workloads
      await this.#quietly('garbage collection failed', () => this.collect({ isFull }))
      ended = performance.now()
      took = ended - Math.max(began, this.#caughtUpAt)
      if (isFull) fullAt = ended
    }
  }

  async #quietly(message: string, work: () => Promise<void>): Promise<void> {
    await work().catch((err: unknown) => {
      if (!this.#stopped.signal.aborted) this.#options.log.warn({ err }, message)
    })
  }

  /** Deletes unreferenced data, based on an up-to-date state. Only a full collection reads unchanged archived records. */
  async collect({ isFull = true } = {}): Promise<void> {
    const { cluster, blobs } = this.#options
    const { signal } = this.#stopped
    await blobs.downloads.sweep()
    // A replica that lags or is being rebuilt lacks rows, and would delete data that is in use.
    await cluster.barrier()
    await this.#quietly('failed to remove deleted data from the cache', () => this.#dropDeleted())
    const needed = new NeededFiles(this.#options, signal)
    const isUrgent = () =>
      this.#changes.requests > this.#served || blobs.local.space.low() || needed.hasLostFiles
    this.#archived.beginCollection(isFull)
    await this.#readArchive(needed, pacer(isUrgent, signal)).finally(
      () => (this.#caughtUpAt = performance.now()),
    )
    // A copy that was surplus when its record was read may now be the last one.
    if (this.#archived.haveNodesChanged) return this.#changes.schedule(0)
    this.#served = this.#changes.requests
    await this.#collectStreams(needed)
    const getBack = () => needed.fetchLostStreams()
    await this.#collectBlobs(needed).finally(() =>
      this.#quietly('logs or metrics were lost on this node', getBack),
    )
  }

  #readArchive(needed: NeededFiles, pace?: () => Promise<void>): Promise<void> {
    return this.#archived.update(async (record, retain) => {
      await pace?.()
      const blob = (sha256: string) => {
        retain(sha256)
        const touched = this.#options.blobs.touchedAt(sha256)
        // An older file is beyond every grace period.
        if (touched !== undefined && this.#now() - touched < grace.unknown)
          this.#released.set(sha256, touched)
        return touched !== undefined
      }
      return needed.readRecord(record, { blob, task: retain })
    })
  }

  async #collectStreams(needed: NeededFiles): Promise<void> {
    const { cluster, streams } = this.#options
    // The task of a stream that is written after this time may be missing from the state.
    const began = this.#now()
    await cluster.barrier()
    const restores = this.#restores
    const { tasks } = cluster.state()
    const here = new Set<string>()
    const orphans: HeldStream[] = []
    for await (const held of streams.local.list((task) => !tasks.has(task) && this.#archived.has(task))) {
      here.add(streamName(held))
      const live = cluster.state().tasks.has(held.task)
      const archived = live ? undefined : await archivedTask(cluster.archive(), held.task)
      if (!isUselessStream(cluster.state(), this.#self, held, began, archived)) continue
      if (live || archived) await streams.remove(held)
      else orphans.push(held)
    }
    needed.checkStreams(
      [...tasks.values()].filter(({ id }) => cluster.state().tasks.get(id) === tasks.get(id)),
      here,
    )
    // Archived tasks look deleted while a snapshot is being restored. This waits for its end.
    if (orphans.length) await cluster.barrier()
    if (restores === this.#restores) for (const held of orphans) await streams.remove(held)
  }

  async #dropDeleted(): Promise<void> {
    const { cluster, blobs } = this.#options
    const origins = await blobs.files.cache?.origins()
    if (!origins?.size) return
    for (const origin of origins)
      if (resourceOf(cluster.state(), 'dataset', origin.replace(/^dataset:/, ''))) origins.delete(origin)
    for await (const { sha256 } of unarchivedItems({ cluster }, cluster.state(), [...origins]))
      if (origins.delete(sha256) && !origins.size) return
    for (const origin of origins)
      for await (const { sha256 } of archivedByDigest({ cluster }, origin)) if (origins.delete(sha256)) break
    await blobs.files.cache?.drop(origins)
  }

  async #collectBlobs(needed: NeededFiles): Promise<void> {
    const { cluster, blobs, log } = this.#options
    const unnamed = new Map<string, HeldBlob>()
    for await (const blob of blobs.local.list((sha256) => this.#archived.has(sha256)))
      unnamed.set(blob.sha256, blob)
    const released = new Map<string, number>()
    const { published } = this.#changes
    await published.beginCollection(this.#now())
    await this.#nameUploads(unnamed, needed)
    const readNewManifests = await this.#readManifests(unnamed, released, needed)
    for (const [sha256, touched] of this.#released) {
      const isRelevant = unnamed.has(sha256) || this.#now() - touched < grace.unknown
      if (isRelevant && !released.has(sha256)) released.set(sha256, touched)
    }
    const { kept, held, passing } = namedBlobs(cluster.state(), this.#self, unnamed.keys())
    const unlisted = held.filter(([sha256]) => !unnamed.has(sha256))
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
      if (performance.now() - sliceBegan > sliceMs || !this.#archived.isCurrent) {
        await setImmediate()
        // New rows may refer to the remaining blobs.
        await readNewManifests()
        for (const sha256 of namedBlobs(cluster.state(), this.#self, unnamed.keys()).kept)
          unnamed.delete(sha256)
        sliceBegan = performance.now()
        if (!unnamed.has(blob.sha256)) continue
      }
      const isExpired =
        mayBeSwept(blob, released, now) && (isTrue || released.get(blob.sha256) === blob.touched)
      // An import or a repair in progress may need a layer of an image that still exists.
      const isDeleted = !passing.has(blob.sha256) && published.maySweep(blob, now)
      if (blob.isLinked || !(isExpired || blob.isOnlyCached || isDeleted)) continue
      if (this.#archived.has(blob.sha256)) continue
      published.forget(blob.sha256)
      if (blobs.local.sweep(blob.sha256, blob.touched))
        log.debug({ sha256: blob.sha256 }, 'deleted an unused file')
    }
    for (const blob of unlisted) needed.checkBlob(blob)
    await needed.fetchLostBlobs()
  }

  /** Removes this node's uploads from `unnamed`, in slices, because an old cluster has many. */
  #nameUploads(unnamed: Map<string, HeldBlob>, needed: NeededFiles): Promise<void> {
    return forEachInSlices(this.#options.cluster.state().blobs, ([sha256, { holders, tree }]) => {
      if (!tree?.from_outputs && holders.includes(this.#self) && !unnamed.delete(sha256))
        needed.checkBlob([sha256, holders])
    })
  }

  /**
   * Removes the blobs that runs and live trees reference from `unnamed`, and brings the files of the archive up to date.
   * Throws if a tree that this node stores cannot be read.
   * @returns A function that reads the rows added since. A sweep must call it whenever it has awaited anything.
   */
  async #readManifests(
    unnamed: Map<string, HeldBlob>,
    released: Map<string, number>,
    needed: NeededFiles,
  ): Promise<() => Promise<void>> {
    const { cluster, blobs } = this.#options
    const read = new Set<string>()
    const name = (sha256: string) => {
      const held = unnamed.get(sha256)
      if (held) released.set(sha256, held.touched)
      return unnamed.delete(sha256) || released.has(sha256)
    }
    // The spool comes first, so that no file is missed if it is forwarded meanwhile.
    for (const sha256 of this.#options.tracking?.spool?.blobs() ?? []) name(sha256)
    for await (const { sha256, holders } of this.#options.tracking?.blobs() ?? []) {
      if (needed.isNeeded([sha256, holders]) && !name(sha256)) needed.checkBlob([sha256, holders])
    }
    const next = () =>
      [
        ...manifestsOf(liveItems(cluster.state(), 'tree', uploadedOutputs(cluster.state().blobs))),
        ...blobs.unreported.values().map((sha256) => [sha256, [this.#self]] as const),
      ].filter((tree) => !read.has(tree[0]) && needed.isNeeded(tree))
    // The loop ends at a moment when both are up to date, so no workload is missed as it moves between them.
    const readNew = async () => {
      for (let todo = next(); todo.length > 0 || !this.#archived.isCurrent; todo = next()) {
        for (const tree of todo) {
          read.add(tree[0])
          await needed.readTree(tree, name)
        }
        await this.#readArchive(needed)
      }
      if (needed.failure) throw needed.failure
    }
    await readNew()
    return readNew
  }
}
