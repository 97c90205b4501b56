// Enumerates all stored data: that of the live state, of the archive and of the run database.
import { setImmediate } from 'node:timers/promises'
import type { Cluster } from '../../cluster/cluster.ts'
import { retainedProject } from '../../state/projects.ts'
import { itemsOfTask, liveItems, type StoredItem } from '../../state/replicated-content.ts'
import type { TrackingStore } from '../../tracking/store.ts'
import type { Blobs } from '../store.ts'
import { blobsOfTree } from '../trees/manifest.ts'

export interface InventorySources {
  readonly cluster: Pick<Cluster, 'state' | 'archive'>
  readonly tracking?: Pick<TrackingStore, 'blobs'> | undefined
}

/**
 * Yields every item, from one snapshot of the state and the archive. Streams of running attempts are not included, nor
 * are runs and their metrics, which every node has in its run database.
 */
export async function* inventory({ cluster, tracking }: InventorySources): AsyncGenerator<StoredItem> {
  const [state, archived] = [cluster.state(), cluster.archive().newestFirst()]
  try {
    let count = 0
    for (const item of liveItems(state)) {
      yield item
      if (++count % 1000 === 0) await setImmediate()
    }
    for await (const { workload, tasks } of archived)
      for (const task of tasks) yield* itemsOfTask(task, workload)
  } finally {
    await archived.close()
  }
  for await (const { project, ...file } of tracking?.blobs() ?? []) {
    const team = retainedProject(state, project)?.team ?? null
    yield { category: 'run_artifacts', source: 'run', form: 'blob', team, ...file }
  }
}

/** Yields the digest of each blob of an item, a tree's manifest first. A stream has none. Throws like `Blobs.open`. */
export async function* blobsOfItem(blobs: Pick<Blobs, 'open'>, item: StoredItem): AsyncGenerator<string> {
  if (item.form === 'image') yield* item.blobs
  else if (item.form !== 'stream') yield item.sha256
  if (item.form === 'tree') for await (const [sha256] of blobsOfTree(blobs, item)) yield sha256
}
