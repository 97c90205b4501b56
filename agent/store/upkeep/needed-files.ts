import { failedWith } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { isSurplusOn } from '../../state/storage/replication.ts'
import type { Archived, TaskRow } from '../../state/state.ts'
import type { ReplicatedBlobs } from '../blobs/replicated-blobs.ts'
import { itemsOfRecord } from '../metadata/archive-indexes.ts'
import { streamName } from '../streams/local-streams.ts'
import type { ReplicatedStreams } from '../streams/replicated-streams.ts'
import { blobsOfTree } from '../trees/manifest.ts'
import { isUselessStream, type KeptStream, manifestsOf, streamsHeldBy } from './repair-plan.ts'

interface Stores {
  readonly cluster: Pick<Cluster, 'self' | 'state'>
  readonly blobs: ReplicatedBlobs
  readonly streams: ReplicatedStreams
}
type Replicas = readonly [sha256: string, holders: readonly string[]]

/** During one collection, finds the files that this node needs, and those of them that it has lost. */
export class NeededFiles {
  /** The first error in reading a tree that this node stores. Its blobs are then unknown, so none may be deleted. */
  failure: Error | undefined
  readonly #stores: Stores
  readonly #self: string
  readonly #signal: AbortSignal
  readonly #lostBlobs = new Map<string, readonly string[]>()
  readonly #surplusManifests = new Map<string, readonly string[]>()
  readonly #lostStreams = new Map<string, KeptStream>()
  /** Counts the findings that a later collection must check again. */
  #findings = 0

  constructor(stores: Stores, signal: AbortSignal) {
    this.#stores = stores
    this.#self = stores.cluster.self.node
    this.#signal = signal
  }

  readonly isNeeded = ([sha256, holders]: Replicas): boolean =>
    !isSurplusOn(this.#stores.cluster.state(), this.#self, { sha256, holders })

  /** Like `isNeeded`, and remembers a surplus manifest for `unconfirmedManifests`. */
  readonly isTreeNeeded = (tree: Replicas): boolean => {
    if (this.isNeeded(tree)) return true
    this.#surplusManifests.set(...tree)
    return false
  }

  /**
   * Offers each surplus manifest to its holders, and yields those that one of them does not confirm. A deletion by path
   * leaves a new manifest here if a holder is down or full.
   */
  async *unconfirmedManifests(unnamed: ReadonlySet<string>): AsyncGenerator<string> {
    for (const [sha256, holders] of this.#surplusManifests) {
      if (!unnamed.has(sha256)) continue
      this.#signal.throwIfAborted()
      const confirmed = await this.#stores.blobs
        .copyTo(sha256, holders, { belowFloor: true })
        .catch(() => holders)
      if (confirmed.length < 2) yield sha256
    }
  }

  /** Records a blob if this node should store it, does not, and can get it from another. */
  checkBlob([sha256, holders]: Replicas): void {
    if (holders.length < 2 || !holders.includes(this.#self) || this.#has(sha256)) return
    this.#lostBlobs.set(sha256, holders)
    this.#findings++
  }

  /** Like `checkBlob`, for logs and metrics. `held` has the names of the local ones. */
  checkStreams(tasks: Iterable<TaskRow>, held: ReadonlySet<string>): void {
    for (const stored of streamsHeldBy(tasks, this.#self)) {
      if (held.has(streamName(stored.key))) continue
      this.#lostStreams.set(streamName(stored.key), stored)
      this.#findings++
    }
  }

  /**
   * Passes a tree's manifest and blobs to `retain`, which returns whether it knows that the blob is here. An unreadable
   * manifest is a failure only if this agent is one of its replicas, because other nodes may be offline for months.
   */
  async readTree([sha256, holders]: Replicas, retain: (sha256: string) => boolean): Promise<void> {
    this.#signal.throwIfAborted()
    if (!retain(sha256)) this.checkBlob([sha256, holders])
    try {
      for await (const [blob] of blobsOfTree(this.#stores.blobs, { sha256, holders }))
        if (!retain(blob)) this.checkBlob([blob, holders])
    } catch (error) {
      this.#signal.throwIfAborted()
      this.#findings++
      // A manifest that every node has lost no longer protects any blobs.
      if (holders.includes(this.#self) && !failedWith(error, 'not_found')) this.failure ??= error as Error
    }
  }

  /**
   * Reads the trees of an archived workload that this agent has or should have, and reports each task whose local streams
   * are all needed. Returns false if something is lost, unreadable or surplus.
   */
  async readRecord(
    record: Archived,
    retain: { blob: (sha256: string) => boolean; task: (id: string) => void },
  ): Promise<boolean> {
    const { cluster, streams } = this.#stores
    const before = this.#findings
    for (const task of record.tasks) {
      const held = await Array.fromAsync(streams.local.listOf(task.id))
      this.checkStreams([task], new Set(held.map(streamName)))
      if (
        held.length &&
        !held.some((one) => isUselessStream(cluster.state(), this.#self, one, Infinity, task))
      )
        retain.task(task.id)
    }
    for (const tree of manifestsOf(itemsOfRecord(record))) {
      // After a recovery, this node can have files that are recorded under its former ID.
      if (!tree[1].includes(this.#self) && !this.#has(tree[0])) continue
      if (this.isTreeNeeded(tree)) await this.readTree(tree, retain.blob)
      else this.#findings++
    }
    return this.#findings === before
  }

  fetchLostBlobs(): Promise<void> {
    const { blobs } = this.#stores
    return this.#oneByOne(this.#lostBlobs, async ([sha256, holders]) => {
      await blobs.fetch(sha256, holders, { priority: 'repair' })
      blobs.local.claim(sha256)
    })
  }

  fetchLostStreams(): Promise<void> {
    return this.#oneByOne(this.#lostStreams.values(), (one) =>
      this.#stores.streams.fetch(one.key, one, this.#signal),
    )
  }

  #has(sha256: string): boolean {
    return this.#stores.blobs.local.has(sha256)
  }

  /** Continues after failures, and throws the first error at the end. */
  async #oneByOne<T>(all: Iterable<T>, fetch: (one: T) => Promise<void>): Promise<void> {
    let failure: unknown
    for (const one of all)
      if (!this.#signal.aborted) await fetch(one).catch((error: unknown) => (failure ??= error))
    if (failure) throw failure as Error
  }

  get hasLostFiles(): boolean {
    return this.#lostBlobs.size + this.#lostStreams.size > 0
  }
}
