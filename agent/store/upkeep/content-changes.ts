import { isFinal } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { Applied } from '../../state/commands.ts'
import { blobsOf, hexOf } from '../../state/images/queries.ts'
import { treesOfResource } from '../../state/storage/replicated-content.ts'
import type { State, TableName, TrackingWrite } from '../../state/state.ts'
import type { ReplicatedBlobs } from '../blobs/replicated-blobs.ts'
import { blobsOfTree, type TreeRef } from '../trees/manifest.ts'
import { PublishedBlobs } from './published-blobs.ts'
import { grace, outputTreesOf } from './repair-plan.ts'

/** Fewer bytes of new run files can wait for the regular collection. */
const largeBytes = 16 * 1024 ** 2

type Keys = (table: TableName) => string[]

/**
 * Notices when stored data is published, replaced or deleted, so that its blobs are freed within a minute. A task that
 * rewrites a large checkpoint would otherwise fill the disks with old versions.
 */
export class ContentChanges {
  readonly published: PublishedBlobs
  /** How often a collection was asked for. The first request is the one at the start. */
  requests = 0
  readonly #cluster: Pick<Cluster, 'state'>
  readonly #blobs: ReplicatedBlobs
  readonly #now: () => number
  #state: State
  #runFileBytes = 0
  #dueAt: number[] = []

  constructor(cluster: Pick<Cluster, 'state'>, blobs: ReplicatedBlobs, now: () => number) {
    this.published = new PublishedBlobs(blobs.local)
    this.#cluster = cluster
    this.#blobs = blobs
    this.#now = now
    this.#state = cluster.state()
    // Data may have been deleted while this agent was down.
    this.schedule()
  }

  /** Resolves when the new trees of these changes have been read. */
  async notice({ changed, archived, restored }: Applied): Promise<void> {
    const before = this.#state
    const after = (this.#state = this.#cluster.state())
    const isMoved = (id: string) =>
      archived?.has((after.tasks.get(id) ?? before.tasks.get(id))?.workload ?? '')
    const keys: Keys = (table) =>
      [...(changed.get(table) ?? [])].filter((id) => table !== 'tasks' || !isMoved(id))
    const tables = ['tasks', 'resources', 'trash', 'blobs', 'images'] as const
    if (tables.some((table) => keys(table).some((id) => !after[table].has(id)))) this.schedule(0)
    const old = treesOf(before, keys)
    const current = treesOf(after, keys)
    const digests = new Set(current.map(({ sha256 }) => sha256))
    const hasExpired = (id: string) => after.tasks.get(id)?.expired !== before.tasks.get(id)?.expired
    if (restored || old.some(({ sha256 }) => !digests.has(sha256)) || keys('tasks').some(hasExpired))
      this.schedule()
    this.#noteBlobs(before, after, keys)
    // A move to or from the trash publishes nothing.
    const known = new Set(old.map(replicasOf))
    const added = current.filter((tree) => !known.has(replicasOf(tree)))
    for (const tree of new Set([...added, ...syncedTrees(before, after, keys)]))
      await this.#noteTree(tree).catch(() => undefined)
  }

  /** Whether a collection should run now. Each reason is reported once. */
  takeDue(): boolean {
    const later = this.#dueAt.filter((at) => at > this.#now())
    const isDue = later.length < this.#dueAt.length
    this.#dueAt = later
    return isDue
  }

  /** Asks for a collection in `delayMs`, and for one after the grace period. The default lets a download begin. */
  schedule(delayMs = grace.deleted): void {
    const now = this.#now()
    this.requests++
    this.#dueAt = [Math.min(...this.#dueAt, now + delayMs), now + grace.deleted]
  }

  #noteBlobs(before: State, after: State, keys: Keys): void {
    for (const index of keys('trackingBatches'))
      for (const write of after.trackingBatches.get(index)?.writes ?? []) this.#noteWrite(write)
    for (const sha256 of keys('blobs')) if (after.blobs.has(sha256)) this.published.add([sha256])
    for (const id of keys('images')) {
      const row = after.images.get(id)
      if (row && row.names.length >= (before.images.get(id)?.names.length ?? 0))
        this.published.add(blobsOf(row).map(({ digest }) => hexOf(digest)))
    }
  }

  /** The state does not tell whether a file replaces another or is refused, so every upload counts. */
  #noteWrite(write: TrackingWrite): void {
    if (['purge', 'delete_files', 'expire_files'].includes(write.type)) this.schedule(0)
    if (write.type === 'copied') this.published.add([write.sha256])
    if (write.type !== 'put_file') return
    this.published.add([write.file.sha256])
    if ((this.#runFileBytes += write.file.bytes) < largeBytes) return
    this.#runFileBytes = 0
    this.schedule()
  }

  async #noteTree(tree: TreeRef): Promise<void> {
    if (this.#blobs.touchedAt(tree.sha256) === undefined) return
    const batch = [tree.sha256]
    for await (const [blob] of blobsOfTree(this.#blobs, tree))
      if (batch.push(blob) >= 500) this.published.add(batch.splice(0))
    this.published.add(batch)
  }
}

const replicasOf = ({ sha256, holders }: TreeRef) => `${sha256} ${holders.join()}`

const treesOf = ({ tasks, resources, trash, blobs }: State, keys: Keys): TreeRef[] => [
  ...keys('tasks')
    .flatMap((id) => tasks.get(id) ?? [])
    .flatMap(outputTreesOf),
  ...keys('resources')
    .flatMap((id) => resources.get(id) ?? [])
    .flatMap(treesOfResource),
  ...keys('trash').flatMap((id) => trash.get(id)?.trees ?? []),
  ...keys('blobs').flatMap((sha256) => {
    const row = blobs.get(sha256)
    return row?.tree?.from_outputs ? { sha256, holders: row.holders } : []
  }),
]

/** A sync that finds no changes touches the blobs, so the earlier trees of tasks and volumes are noted again. */
function* syncedTrees(before: State, after: State, keys: Keys): Generator<TreeRef> {
  for (const id of keys('tasks')) {
    const was = before.tasks.get(id)
    const row = after.tasks.get(id)
    if (!was || !row || isFinal(was.state)) continue
    if (isFinal(row.state) || row.artifacts !== was.artifacts) yield* outputTreesOf(row)
  }
  for (const id of keys('resources')) {
    const row = after.resources.get(id)
    if (row?.kind === 'volume') yield* treesOfResource(row)
  }
}
