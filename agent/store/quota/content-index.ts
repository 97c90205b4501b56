import { largestPackedFile } from '../../../contract/trees/entry.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { Applied } from '../../state/commands.ts'
import { projectByNumber } from '../../state/tracking/projects.ts'
import { trashRefs } from '../../state/core/references.ts'
import {
  itemsOfTask,
  liveItems,
  type StoredItem,
  treesOfResource,
} from '../../state/storage/replicated-content.ts'
import type { Archived, State } from '../../state/state.ts'
import { quotaBytesOf, unsavedOf } from '../../state/tasks/unsaved.ts'
import { payingTeam, unsyncedBytesOf } from '../../state/volumes/queries.ts'
import type { RunContent } from '../../tracking/sqlite/content.ts'
import type { TrackingStore } from '../../tracking/store.ts'
import { Lane } from '../disk.ts'
import type { Blobs } from '../store.ts'
import { BlobLists, forEachInSlices } from './blob-lists.ts'
import { type Holding, holdingsOf, unshared } from './holdings.ts'
import { type UploadUse, uploadsOfWorkload } from './released-uploads.ts'
import { recentOrLargeUploads } from '../../state/storage/uploads.ts'

export interface ContentSources {
  readonly cluster: Cluster
  readonly blobs: Pick<Blobs, 'open' | 'size'>
  readonly tracking: Pick<TrackingStore, 'isUsed' | 'read'>
}

/** The data that can share blobs or is in the trash, as of the log entry `applied`. */
export interface Snapshot {
  readonly state: State
  readonly applied: number
  readonly holdings: readonly Holding[]
  /** The code of the experiments in the trash. */
  readonly trashedCode: readonly UploadUse[]
}

const tables = ['tasks', 'workloads', 'archive', 'resources', 'trash', 'blobs', 'images'] as const
const indexes = new WeakMap<Cluster, ContentIndex>()

/** Lists an agent's view of all stored data. It reads the archive's `quota` index at its first use, and then follows the changes. */
export class ContentIndex {
  readonly lists: BlobLists
  readonly #sources: ContentSources
  readonly #lane = new Lane()
  readonly #archived = new Map<string, readonly Holding[]>()
  readonly #archivedTrashedCode = new Map<string, readonly UploadUse[]>()
  /** The archived workloads to read again. Undefined means all. */
  #stale: Set<string> | undefined
  #runs: Promise<RunContent[]> | undefined
  #snapshot: Promise<Snapshot> | undefined
  #isQueued = false

  static of(sources: ContentSources): ContentIndex {
    const index = indexes.get(sources.cluster) ?? new ContentIndex(sources)
    indexes.set(sources.cluster, index)
    return index
  }

  private constructor(sources: ContentSources) {
    this.#sources = sources
    this.lists = new BlobLists(sources.cluster, sources.blobs)
    sources.cluster.onApplied((applied) => this.#notice(applied))
  }

  /** Returns the same object until stored data may have changed. Concurrent callers share the work. */
  snapshot(): Promise<Snapshot> {
    if (this.#snapshot) return this.#snapshot
    this.#isQueued = true
    const snapshot = (this.#snapshot = this.#lane.run(() => this.#take()))
    snapshot.catch(() => (this.#snapshot = undefined))
    return snapshot
  }

  #notice({ changed, archived = new Set(), restored }: Applied): void {
    const { trackingBatches } = this.#sources.cluster.state()
    const changesRuns = [...(changed.get('trackingBatches') ?? [])].some((key) =>
      trackingBatches.get(key)?.writes.some(({ type }) => type !== 'log' && type !== 'media'),
    )
    for (const id of archived) this.#stale?.add(id)
    if (restored || (this.#stale?.size ?? 0) > 20_000) this.#stale = undefined
    if (restored || changesRuns || changed.has('trash')) this.#runs = undefined
    if (!this.#isQueued && (restored || changesRuns || tables.some((table) => changed.has(table))))
      this.#snapshot = undefined
  }

  async #take(): Promise<Snapshot> {
    const { cluster } = this.#sources
    while (this.#stale?.size !== 0)
      await this.#readArchive().catch((error: unknown) => {
        this.#stale = undefined
        throw error
      })
    this.#isQueued = false
    const state = cluster.state()
    const { applied } = cluster.archive()
    const holdings = await this.#runHoldings(state)
    await forEachInSlices(this.#archived.values(), (some) => some.forEach((one) => holdings.push(one)))
    const trashed = [...state.workloads.values()].filter((row) => row.trashed)
    const trashedCode = [...trashed.map(uploadsOfWorkload), ...this.#archivedTrashedCode.values()].flat()
    await forEachInSlices(
      liveItems(state, undefined, uploadsToMeasure(state, trashedCode)),
      (item) => isListed(item, 0) && holdings.push(...holdingsOf(state, item)),
    )
    for (const { owner, tasks } of trashed)
      for (const files of tasks.flatMap((id) => unsavedOf(state.tasks.get(id))))
        holdings.push(unshared(owner, quotaBytesOf(files), true))
    for (const row of trashRefs.find(state.trash, 'kind:volume'))
      if (!payingTeam(state, row.id))
        holdings.push({ ...unshared(row.owner, unsyncedBytesOf(row), true), source: 'trash' })
    this.lists.prune(holdings)
    return { state, applied, holdings, trashedCode }
  }

  async #readArchive(): Promise<void> {
    const archive = this.#sources.cluster.archive()
    const stale = this.#stale
    this.#stale = new Set()
    for (const known of [this.#archived, this.#archivedTrashedCode])
      for (const id of stale ?? known.keys()) known.delete(id)
    if (stale) for (const id of stale) for (const record of await archive.find('id', id)) this.#add(record)
    else for await (const record of archive.select('quota', { key: '' })) this.#add(record)
  }

  /** Most old jobs have small outputs, which are not worth their memory. */
  #add({ workload, tasks }: Archived): void {
    const holdings = tasks
      .flatMap((task) => [...itemsOfTask(task, workload)])
      .filter((item) => isListed(item, largestPackedFile))
      .flatMap((item) => holdingsOf(this.#sources.cluster.state(), item))
    if (holdings.length) this.#archived.set(workload.id, holdings.slice())
    if (workload.trashed) this.#archivedTrashedCode.set(workload.id, uploadsOfWorkload(workload))
  }

  async #runHoldings(state: State): Promise<Holding[]> {
    const { tracking } = this.#sources
    if (!tracking.isUsed) return []
    const rows = await (this.#runs ??= tracking.read('content')).catch(() => {
      // The files of runs then count in full, and the other discounts stay current.
      this.#runs = undefined
      return []
    })
    return rows.map(({ owner, project, deleted, bytes, file }) => {
      const holding = unshared(owner, bytes, !!deleted || !projectByNumber(state, project))
      return file ? { ...holding, ...file, source: 'run', form: 'blob' } : holding
    })
  }
}

/** Leaves out the small code of old jobs, for which the running totals are right. */
function uploadsToMeasure(state: State, trashedCode: readonly UploadUse[]): Set<string> {
  const inTrash = [...state.trash.values()].flatMap(({ refs, trees }) => [
    ...refs.map((ref) => ({ sha256: ref.replace(/^blob:/, '') })),
    ...trees,
  ])
  const digests = new Set(recentOrLargeUploads(state, Date.now()).keys())
  for (const { sha256 } of [
    ...trashedCode,
    ...inTrash,
    ...[...state.resources.values()].flatMap(treesOfResource),
  ])
    for (const part of [sha256, ...(state.blobs.get(sha256)?.tree?.blobs ?? [])]) digests.add(part)
  return digests
}

/** The rules already count the blobs of a user's kernels once. */
const isListed = ({ category, form, bytes }: StoredItem, minBytes: number) =>
  category === 'trash' || (category !== 'kernels' && form !== 'stream' && bytes >= minBytes)
