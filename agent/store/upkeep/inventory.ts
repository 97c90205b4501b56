// Enumerates all stored data: that of the live state, of the archive and of the run database.
import { setImmediate } from 'node:timers/promises'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { retainedProject } from '../../state/tracking/projects.ts'
import { liveItems, type StoredItem } from '../../state/storage/replicated-content.ts'
import { needsReplicas } from '../../state/storage/replication.ts'
import type { TrackingStore } from '../../tracking/store.ts'
import { digestKey, holdersKey, itemsOfRecord } from '../metadata/archive-indexes.ts'
import type { Blobs } from '../store.ts'
import { blobsOfTree } from '../trees/manifest.ts'

export interface InventorySources {
  readonly cluster: Pick<Cluster, 'state' | 'archive'>
  readonly tracking?: Pick<TrackingStore, 'blobs'> | undefined
}

/**
 * Yields every item, from one snapshot of the state and the archive. Streams of running attempts are not included, nor
 * are runs and their metrics, which every node has in its run database. This reads the whole archive, so it is not for routine work.
 */
export async function* inventory(sources: InventorySources): AsyncGenerator<StoredItem> {
  const archived = sources.cluster.archive().newestFirst()
  try {
    yield* unarchivedItems(sources)
    for await (const record of archived) yield* itemsOfRecord(record)
  } finally {
    await archived.close()
  }
}

/** Yields the archived items whose digests start with `prefix`, which can be a whole digest. */
export async function* archivedByDigest(
  { cluster }: InventorySources,
  prefix: string,
): AsyncGenerator<StoredItem> {
  const from = digestKey(prefix)
  for await (const record of cluster.archive().select('digest', { from, to: `${from}\uffff` }))
    yield* itemsOfRecord(record).filter(({ sha256 }) => sha256.startsWith(prefix))
}

/** Yields the archived items that need replicas and have this `holdersKey`. */
export async function* archivedByHolders(
  { cluster }: InventorySources,
  key: string,
): AsyncGenerator<StoredItem> {
  for await (const record of cluster.archive().select('holders', { key }))
    yield* itemsOfRecord(record).filter((item) => needsReplicas(item) && holdersKey(item) === key)
}

/** Returns the digests of which some node has a damaged replica. */
export const damagedDigests = ({ cluster }: InventorySources): Set<string> =>
  new Set([...cluster.state().nodes.values()].flatMap(({ damaged = [] }) => damaged))

/** Yields the items of the in-memory tables and of the run database. `uploads` limits the uploads to these digests. */
export async function* unarchivedItems(
  { cluster, tracking }: InventorySources,
  state = cluster.state(),
  uploads?: Iterable<string>,
): AsyncGenerator<StoredItem> {
  let count = 0
  for (const item of liveItems(state, undefined, uploads)) {
    yield item
    if (++count % 1000 === 0) await setImmediate()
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
