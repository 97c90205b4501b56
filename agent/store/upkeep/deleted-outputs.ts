import { hash } from 'node:crypto'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { itemsOfTask, replicatedContent } from '../../state/storage/replicated-content.ts'
import { slotsOf } from '../../state/deletion/output-deletion.ts'
import { archivedTask } from '../metadata/archive.ts'
import type { Blobs } from '../store.ts'
import { borrowedHolders } from '../../state/storage/output-storage.ts'
import { blobsOfTree } from '../trees/manifest.ts'
import { blobsOfItem } from './inventory.ts'

type Source = Pick<Cluster, 'state' | 'archive'>

/** Datasets and runs have their files on nodes. */
const { model, trash } = replicatedContent

/** Whether a resumed job may still need the files in a task's directory on a storage. */
export async function isBorrowed(cluster: Source, holder: string): Promise<boolean> {
  const before = cluster.state()
  if ((await cluster.archive().find('borrowed', holder, 1)).length) return true
  const { tasks, archive } = cluster.state()
  // The lookup misses a workload that enters or leaves the archive at that moment.
  return archive !== before.archive || borrowedHolders(tasks.values()).includes(holder)
}

/**
 * Frees the files on a storage that were deleted from a task that still exists. It looks only at the blobs of the task's
 * original trees, because any other file may be a manifest that is about to be recorded.
 */
export class DeletedOutputs {
  readonly #cluster: Source
  readonly #blobs: Pick<Blobs, 'open'>
  /** For each holder, a digest of the items that it had at its last collection. */
  readonly #collected = new Map<string, string>()

  constructor(cluster: Source, blobs: Pick<Blobs, 'open'>) {
    this.#cluster = cluster
    this.#blobs = blobs
  }

  /** `holder` stands for the task's directory, in which `remove` deletes a file. Throws if a manifest cannot be read. */
  async collect(id: string, holder: string, remove: (name: string) => Promise<void>): Promise<void> {
    const state = this.#cluster.state()
    const task = state.tasks.get(id) ?? (await archivedTask(this.#cluster.archive(), id))
    if (!task || task.unsaved || state.archive !== this.#cluster.state().archive) return
    const trees = Array.from(slotsOf(task), ({ tree }) => tree)
    const originals = trees.flatMap(({ original }) => original ?? [])
    // A tree that has yet to be moved may bring the same blobs again.
    if (!originals.length || trees.some(({ holders, stored }) => stored !== 0 && !holders.includes(holder)))
      return
    const items = [...itemsOfTask(task), ...model.items(state), ...trash.items(state)].filter(({ holders }) =>
      holders.includes(holder),
    )
    const digest = hash('sha256', items.map(({ sha256 }) => sha256).join())
    if (this.#collected.get(holder) === digest) return
    if (await isBorrowed(this.#cluster, holder)) return
    const used = new Set([...originals, ...items.map(({ sha256 }) => sha256)])
    for (const item of items) for await (const blob of blobsOfItem(this.#blobs, item)) used.add(blob)
    for (const sha256 of originals)
      for (const [blob] of await Array.fromAsync(blobsOfTree(this.#blobs, { sha256, holders: [holder] })))
        if (!used.has(blob)) await Promise.all([remove(blob), remove(`${blob}.sums`)])
    this.#collected.set(holder, digest)
  }
}
