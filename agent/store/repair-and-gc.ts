import pMap from 'p-map'
import type { Logger } from 'pino'
import { ProblemError } from '../../contract/index.ts'
import type { TrackingStore } from '../tracking/store.ts'
import { archivedTask } from './archive.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { blobsOf, hexOf } from '../state/images.ts'
import type { ImageRow, StoredFile } from '../state/state.ts'
import { volumeKey } from '../state/volumes.ts'
import { timeLimited } from '../time-limit.ts'
import type { HeldBlob } from './blobs.ts'
import { ClockJumps } from './clock-jumps.ts'
import type { Incoming } from './incoming.ts'
import {
  grace,
  heldBy,
  imageBlobs,
  isNamed,
  isUselessStream,
  lonelyImages,
  lonelyTrees,
  lonelyUploads,
  manifestsOf,
  mayBeSwept,
  type Repair,
  repairs,
} from './repair-plan.ts'
import { getStreamsBack, Lacking } from './lacking.ts'
import { pause } from './peer-io.ts'
import type { ReplicatedBlobs } from './replicated-blobs.ts'
import type { ReplicatedStreams } from './replicated-streams.ts'
import { streamName } from './streams.ts'
import { SupersededOutputs } from './superseded.ts'
import { blobsOfTree } from './trees/manifest.ts'

export interface RepairAndGcOptions {
  readonly cluster: Pick<Cluster, 'self' | 'state' | 'archive' | 'propose' | 'barrier' | 'onApplied'>
  readonly blobs: ReplicatedBlobs
  readonly streams: ReplicatedStreams
  readonly tracking?: Pick<TrackingStore, 'blobs' | 'write'>
  readonly log: Logger
  /** Downloads in progress, some of which are only passed on to Docker. */
  readonly incoming?: Pick<Incoming, 'passing' | 'sweep'>
  /** Wall clock, compared with file times. */
  readonly now?: () => number
  /** Returns monotonic milliseconds. */
  readonly steady?: () => number
  readonly repairEveryMs?: number
  readonly collectEveryMs?: number
  /** How long to try to replicate one item before moving on, in ms. Transfer time for its size is added. */
  readonly patienceMs?: number
}

/** As many files as are copied at once: hides the wire's latency without holding up the disk. */
const atOnce = 8
/** A slow network still copies this much: what is cut off half-way is sent again from its beginning, for ever. */
const slowestBytesPerMs = 2048

/** Restores missing replicas and deletes unreferenced data, in the background. */
export class RepairAndGc {
  readonly #options: RepairAndGcOptions
  readonly #self: string
  readonly #now: () => number
  readonly #jumps: ClockJumps
  readonly #stopped = new AbortController()
  /** Files seen referred to, with their time of last touch then. */
  #released = new Map<string, number>()
  readonly #superseded: SupersededOutputs
  #running: Promise<unknown> | undefined
  /** The cluster's nodes when all run files last had two replicas. */
  #repairedFor = ''

  constructor(options: RepairAndGcOptions) {
    this.#options = options
    this.#self = options.cluster.self.node
    this.#now = options.now ?? Date.now
    this.#superseded = new SupersededOutputs(options.cluster, options.blobs, this.#now)
    const unsubscribe = options.cluster.onApplied((applied) => void this.#superseded.notice(applied))
    this.#stopped.signal.addEventListener('abort', unsubscribe)
    this.#jumps = new ClockJumps(this.#now, options.steady ?? (() => performance.now()))
  }

  start(): void {
    this.#running ??= Promise.all([this.#repairing(), this.#collecting()])
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#running
  }

  close(): Promise<void> {
    return this.stop()
  }

  async #repairing(): Promise<void> {
    while (await pause(this.#options.repairEveryMs ?? 10_000, this.#stopped.signal))
      await this.#quietly('failed to repair a replica', () => this.repair())
  }

  /** Beside the repairs: these take long while no other host has room, or none is on. */
  async #collecting(): Promise<void> {
    const { collectEveryMs = 15 * 60_000 } = this.#options
    let [took, ended] = [0, performance.now()]
    while (await pause(Math.min(collectEveryMs, 5000), this.#stopped.signal)) {
      const began = performance.now()
      // However much is stored, collections take a hundredth of the time, or a tenth while outputs are replaced.
      const isDue = began - ended >= Math.max(collectEveryMs, 100 * took)
      if (!isDue && (began - ended < 10 * took || !this.#superseded.takeDue())) continue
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

  /** Replicates everything of which this agent has the only replica. */
  async repair(): Promise<void> {
    const { cluster } = this.#options
    for (const repair of repairs(cluster.state(), this.#self)) {
      if (this.#stopped.signal.aborted) return
      await this.#quietly(`failed to replicate the ${repair.kind} of ${repair.task}`, () =>
        this.#repair(repair),
      )
    }
    for (const { sha256, bytes } of lonelyUploads(cluster.state(), this.#self)) {
      if (this.#stopped.signal.aborted) return
      await this.#quietly(`failed to replicate upload ${sha256}`, async () => {
        const holders = await this.#replicate(sha256)
        if (holders.length > 1) await this.#propose({ type: 'blob.create', sha256, bytes, holders })
      })
    }
    for (const { row, tree } of lonelyTrees(cluster.state(), this.#self)) {
      if (this.#stopped.signal.aborted) return
      await this.#quietly(`failed to replicate ${row.kind} ${row.id}`, async () => {
        const holders = await this.#copyFiles(tree, volumeKey(row))
        const type = row.kind === 'model' ? 'model.copied' : 'volume.copied'
        if (holders.length > 1) await this.#propose({ type, id: row.id, sha256: tree.sha256, holders })
      })
    }
    for (const row of lonelyImages(cluster.state(), this.#self)) {
      if (this.#stopped.signal.aborted) return
      await this.#quietly(`failed to replicate image ${row.names[0] ?? row.digest}`, () =>
        this.#copyImage(row),
      )
    }
    await this.#repairRunFiles()
  }

  /** There can be millions of run files, so they are checked only after nodes have joined or left. */
  async #repairRunFiles(): Promise<void> {
    const { cluster, blobs, tracking } = this.#options
    const { nodes } = cluster.state()
    const members = [...nodes.keys()].sort().join()
    if (!tracking || nodes.size < 2 || members === this.#repairedFor) return
    let failure: unknown
    const repair = async ({ sha256, holders }: StoredFile) => {
      if (holders.filter((node) => nodes.has(node)).length > 1 || (await blobs.size(sha256)) === undefined)
        return
      const now = await this.#replicate(sha256).catch((error: unknown) => void (failure = error))
      if (now?.length === 1) throw new ProblemError('node_unreachable', 'No other node can store run files.')
      if (now) await tracking.write({ type: 'copied', sha256, holders: now })
    }
    await pMap(tracking.blobs(), repair, { concurrency: atOnce, signal: this.#stopped.signal })
    this.#repairedFor = members
    if (failure) throw failure as Error
  }

  async #repair(repair: Repair): Promise<void> {
    const { task, attempt, kind } = repair
    const holders =
      kind === 'artifacts'
        ? await this.#copyFiles(repair, `${task}/${attempt}`)
        : await this.#copyStream(repair, kind)
    if (holders.length > 1) await this.#propose({ type: 'task.copied', task, attempt, kind, holders })
  }

  /** Every blob of it to one and the same node. */
  async #copyImage(row: ImageRow): Promise<void> {
    const { blobs } = this.#options
    let common: string[] | undefined
    for (const { digest } of blobsOf(row)) {
      await blobs.fetch(hexOf(digest), row.holders)
      const now = await this.#replicate(hexOf(digest), row.digest)
      common = (common ?? now).filter((node) => now.includes(node))
      if (common.length < 2) return
    }
    await this.#propose({ type: 'image.hold', digest: row.digest, holders: common ?? [] })
  }

  async #copyStream({ task, attempt, sha256, holders }: Repair, kind: 'log' | 'metrics'): Promise<string[]> {
    const { streams } = this.#options
    const key = { task, attempt, kind }
    // Sealing what is not here would make an empty stream of it.
    await streams.fetch(key, { sha256, holders }, this.#stopped.signal)
    const sealed = await streams.seal(key, this.#patience((await streams.size(key)) ?? 0))
    if (sealed.sha256 !== sha256)
      throw new ProblemError('internal', 'The only replica does not match its recorded checksum.')
    return sealed.holders
  }

  /** The manifest and every file in it, to one and the same node; answers only who has them all. */
  async #copyFiles({ sha256, holders }: Pick<Repair, 'sha256' | 'holders'>, key: string): Promise<string[]> {
    const { blobs } = this.#options
    let common: string[] | undefined
    const copy = async (file: string) => {
      await blobs.fetch(file, holders)
      const now = await this.#replicate(file, key)
      common = (common ?? now).filter((node) => now.includes(node))
    }
    await copy(sha256)
    let batch: string[] = []
    for await (const file of this.#filesIn(sha256, holders)) {
      if (this.#stopped.signal.aborted || common?.length === 1) return [this.#self]
      if (batch.push(file) < atOnce) continue
      await Promise.all(batch.map(copy))
      batch = []
    }
    await Promise.all(batch.map(copy))
    return common ?? []
  }

  async *#filesIn(sha256: string, holders: readonly string[]): AsyncGenerator<string> {
    for await (const [blob] of blobsOfTree(this.#options.blobs, { sha256, holders })) yield blob
  }

  /** Deletes unreferenced data, based on an up-to-date state. */
  async collect(): Promise<void> {
    const { cluster, streams, incoming } = this.#options
    await incoming?.sweep()
    // A replica that lags, or is being rebuilt, lacks rows: it must not judge.
    await cluster.barrier()
    const streamsHere = new Set<string>()
    for await (const held of streams.local.list()) {
      streamsHere.add(streamName(held))
      const live = cluster.state().tasks.has(held.task)
      const archived = live ? undefined : await archivedTask(cluster.archive(), held.task)
      if (isUselessStream(cluster.state(), this.#self, held, this.#now(), archived))
        await streams.remove(held)
    }
    const getBack = () => getStreamsBack(cluster, streams, streamsHere, this.#stopped.signal)
    await this.#collectBlobs().finally(() => this.#quietly('logs or metrics were lost on this node', getBack))
  }

  async #collectBlobs(): Promise<void> {
    const { cluster, blobs, log } = this.#options
    const unnamed = new Map<string, HeldBlob>()
    for await (const blob of blobs.local.list()) unnamed.set(blob.sha256, blob)
    const lacking = new Lacking(unnamed.keys())
    const released = new Map<string, number>()
    this.#superseded.beginCollection()
    const read = await this.#readManifests(unnamed, released, lacking)
    for (const [sha256, touched] of this.#released) {
      if (unnamed.has(sha256) && !released.has(sha256)) released.set(sha256, touched)
    }
    const { kept, passing } = imageBlobs(cluster.state(), this.#self)
    for (const sha256 of kept) unnamed.delete(sha256)
    // A layer that only passed through on its way to the engine need not stay as long as what nobody knows yet.
    for (const [sha256, { touched }] of unnamed)
      if (passing.has(sha256) || this.#options.incoming?.passing.has(sha256)) released.set(sha256, touched)
    this.#released = released
    const now = this.#now()
    // By a clock that was set ahead what is being uploaded or collected looks as if nobody had touched it for days.
    const isTrue = this.#jumps.sinceLast() >= grace.unknown
    for (const blob of unnamed.values()) {
      if (isNamed(cluster.state(), read, blob.sha256)) continue
      const isExpired =
        mayBeSwept(blob, released, now) && (isTrue || released.get(blob.sha256) === blob.touched)
      if (!isExpired && !this.#superseded.maySweep(blob)) continue
      this.#superseded.forget(blob.sha256)
      if (blobs.local.sweep(blob.sha256, blob.touched))
        log.debug({ sha256: blob.sha256 }, 'deleted an unused file')
    }
    for (const [sha256, holders] of heldBy(cluster.state(), this.#self)) lacking.look(sha256, holders)
    await lacking.getBack((...file) => blobs.fetch(...file), this.#stopped.signal)
  }

  /**
   * Takes what manifests name out of `unnamed`. One of this agent's that cannot be read fails the round: what it names
   * is not known. One of others, which may be off for months, does not: nobody counts on what is here of it.
   * Rows that come meanwhile are read too; after the last one nothing is awaited until the sweep is done. Of archived
   * experiments, whose copies are where they belong, those count that this agent keeps.
   */
  async #readManifests(
    unnamed: Map<string, HeldBlob>,
    released: Map<string, number>,
    lacking: Lacking,
  ): Promise<Set<string>> {
    const { cluster } = this.#options
    const read = new Set<string>()
    const name = (sha256: string) => {
      const held = unnamed.get(sha256)
      if (held) released.set(sha256, held.touched)
      unnamed.delete(sha256)
    }
    const readAll = async (manifests: Iterable<[string, readonly string[]]>) => {
      for (const [manifest, holders] of manifests) {
        if (read.has(manifest)) continue
        this.#stopped.signal.throwIfAborted()
        read.add(manifest)
        name(manifest)
        const isOurs = holders.includes(this.#self)
        if (isOurs) lacking.look(manifest, holders)
        try {
          for await (const sha256 of this.#filesIn(manifest, holders)) {
            name(sha256)
            if (isOurs) lacking.look(sha256, holders)
          }
        } catch (error) {
          this.#stopped.signal.throwIfAborted()
          // Every node was asked and has lost it: it keeps nothing any more.
          const isLost = error instanceof ProblemError && error.code === 'not_found'
          if (isOurs && !isLost) throw error
        }
      }
    }
    for await (const { sha256, holders } of this.#options.tracking?.blobs() ?? []) {
      name(sha256)
      if (holders.includes(this.#self)) lacking.look(sha256, holders)
    }
    // Those that go to the archive meanwhile are read as they are now.
    const before = manifestsOf(cluster.state().tasks.values())
    for await (const { tasks } of cluster.archive().newestFirst())
      await readAll([...manifestsOf(tasks)].filter(([, holders]) => holders.includes(this.#self)))
    await readAll(before)
    const next = () =>
      [...manifestsOf(cluster.state().tasks.values(), cluster.state().resources.values())].filter(
        ([sha256]) => !read.has(sha256),
      )
    for (let todo = next(); todo.length > 0; todo = next()) await readAll(todo)
    return read
  }

  async #propose(command: Parameters<Cluster['propose']>[0]): Promise<void> {
    await this.#options.cluster.propose(command, { kind: 'node', node: this.#self })
  }

  async #replicate(sha256: string, together?: string): Promise<string[]> {
    const { blobs } = this.#options
    return blobs.replicate(sha256, this.#patience((await blobs.size(sha256)) ?? 0), together)
  }

  #patience(bytes: number): AbortSignal {
    const { patienceMs = 60_000 } = this.#options
    const ms = Math.ceil(patienceMs + bytes / slowestBytesPerMs)
    return timeLimited(this.#stopped.signal, ms)
  }
}
