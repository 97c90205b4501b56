import type { Cluster } from '../../cluster/cluster.ts'
import type { Applied } from '../../state/commands.ts'
import { treesOfResource } from '../../state/replicated-content.ts'
import type { StoredOutput, TrackingWrite } from '../../state/state.ts'
import type { HeldBlob } from '../blobs/local-blobs.ts'
import { outputTreesOf } from './repair-plan.ts'
import type { ReplicatedBlobs } from '../blobs/replicated-blobs.ts'
import { blobsOfTree } from '../trees/manifest.ts'

/** The smaller outputs of ended tasks can wait for the regular collection. */
const largeBytes = 16 * 1024 ** 2
/** Lets a download of a replaced checkpoint begin, in ms. */
const graceMs = 30_000

/**
 * Notices when uploads, outputs, run files, volumes or models are deleted or replaced, so that their blobs are freed within
 * a minute. A task that rewrites a large checkpoint would otherwise fill the disks with old versions.
 */
export class SupersededOutputs {
  readonly #cluster: Pick<Cluster, 'state'>
  readonly #blobs: ReplicatedBlobs
  readonly #now: () => number
  readonly #treesByRow = new Map<string, readonly string[]>()
  /** Blobs of uploads and large outputs, with their time of last use when the state referred to them. */
  readonly #touched = new Map<string, number>()
  /** Like `#touched`, for run files that a collection in progress may have missed in the run database. */
  readonly #newRunFiles = new Map<string, number>()
  #runFileBytes = 0
  #dueAt: number[] = []

  constructor(cluster: Pick<Cluster, 'state'>, blobs: ReplicatedBlobs, now: () => number) {
    this.#cluster = cluster
    this.#blobs = blobs
    this.#now = now
  }

  /** Resolves when the new outputs of these changes have been read. Never rejects. */
  async notice({ changed }: Pick<Applied, 'changed'>): Promise<void> {
    const added: StoredOutput[] = []
    for (const id of [...(changed.get('tasks') ?? []), ...(changed.get('resources') ?? [])]) {
      const trees = this.#treesOf(id)
      const [before = [], after] = [this.#treesByRow.get(id), trees.map(({ sha256 }) => sha256)]
      if (after.length) this.#treesByRow.set(id, after)
      else this.#treesByRow.delete(id)
      if (before.some((sha256) => !after.includes(sha256))) this.#schedule()
      // A sync that finds no changes touches the blobs, so those of the earlier trees are noted again.
      const isSynced = changed.get('resources')?.has(id) || after.some((sha256) => !before.includes(sha256))
      if (isSynced) added.push(...trees)
    }
    for (const sha256 of changed.get('blobs') ?? [])
      if (this.#cluster.state().blobs.has(sha256)) this.#noteBlob(sha256)
      else this.#schedule()
    for (const index of changed.get('trackingBatches') ?? [])
      for (const write of this.#cluster.state().trackingBatches.get(index)?.writes ?? [])
        this.#noteWrite(write)
    for (const tree of added) await this.#note(tree).catch(() => undefined)
  }

  /** Whether a collection should run now. Each reason is reported once. */
  takeDue(): boolean {
    const later = this.#dueAt.filter((at) => at > this.#now())
    const isDue = later.length < this.#dueAt.length
    this.#dueAt = later
    return isDue
  }

  /** A collection must call this before it reads the run database. */
  beginCollection(): void {
    for (const [sha256, touched] of this.#newRunFiles) this.#touched.set(sha256, touched)
    this.#newRunFiles.clear()
  }

  /** Whether a blob that nothing refers to belonged to an upload or to such outputs, and has not been used since. */
  maySweep({ sha256, touched }: HeldBlob): boolean {
    return this.#touched.get(sha256) === touched && this.#now() - touched >= graceMs
  }

  forget(sha256: string): void {
    this.#touched.delete(sha256)
  }

  /** Remembers the first and the last time at which a collection is due. */
  #schedule(): void {
    const at = this.#now() + graceMs
    this.#dueAt = [this.#dueAt[0] ?? at, at]
  }

  /** The state does not tell whether a file replaces another or is refused, so every upload counts. */
  #noteWrite(write: TrackingWrite): void {
    if (write.type === 'purge' || write.type === 'delete_files') this.#schedule()
    if (write.type !== 'put_file') return
    const touched = this.#blobs.local.touchedAt(write.file.sha256)
    if (touched !== undefined) this.#newRunFiles.set(write.file.sha256, touched)
    if ((this.#runFileBytes += write.file.bytes) < largeBytes) return
    this.#runFileBytes = 0
    this.#schedule()
  }

  /** `id` is the key of a task or a resource. */
  #treesOf(id: string): StoredOutput[] {
    const { tasks, resources } = this.#cluster.state()
    const [task, resource] = [tasks.get(id), resources.get(id)]
    if (resource) return treesOfResource(resource)
    const trees = task ? outputTreesOf(task) : []
    return task?.state === 'Running' ? trees : trees.filter(({ stored = 0 }) => stored >= largeBytes)
  }

  async #note(tree: StoredOutput): Promise<void> {
    if (this.#noteBlob(tree.sha256))
      for await (const [blob] of blobsOfTree(this.#blobs, tree)) this.#noteBlob(blob)
  }

  /** Returns whether the blob is on this node. */
  #noteBlob(sha256: string): boolean {
    const touched = this.#blobs.local.touchedAt(sha256)
    if (touched !== undefined) this.#touched.set(sha256, touched)
    return touched !== undefined
  }
}
