// The one enumeration of all stored data that the cluster refers to.
import { setImmediate } from 'node:timers/promises'
import type { DataCategory } from '../../../contract/cluster/data.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { blobsOf, hexOf } from '../../state/images.ts'
import { allModels, treesOfModel } from '../../state/models.ts'
import { isOnStorage } from '../../state/output-storage.ts'
import { projectByNumber } from '../../state/projects.ts'
import { payersOf } from '../../state/rules/storage.ts'
import { manifestOf } from '../../state/rules/upgrade.ts'
import type { ResourceRow, State, StoredOutput, TaskRow, WorkloadRow } from '../../state/state.ts'
import { allVolumes, treesOfVolume } from '../../state/volumes.ts'
import type { TrackingStore } from '../../tracking/store.ts'
import type { Blobs, StreamKey } from '../store.ts'
import { blobsOfTree } from '../trees/manifest.ts'

/** Data that is replicated as a whole. Several items can share blobs, or have the same digest. */
export type StoredItem = {
  readonly category: DataCategory
  /** The kind of row that records the holders, and that row's ID. An upload's ID is its digest. */
  readonly source: 'task' | 'upload' | 'image' | 'model' | 'volume' | 'run'
  readonly id: string
  readonly owner: string | null
  readonly team: string | null
  readonly sha256: string
  /** The size of one replica. */
  readonly bytes: number
  /** As recorded: it can name removed or unreachable nodes, or a storage (see `isOnStorage`). */
  readonly holders: readonly string[]
  /** Set if the source is a task. */
  readonly workload?: WorkloadRow
  /** An earlier sync of outputs or of a volume, which a newer tree replaces. */
  readonly isFallback?: boolean
} & (
  | { readonly form: 'blob' | 'tree' }
  | { readonly form: 'image'; readonly blobs: readonly string[] }
  | { readonly form: 'stream'; readonly key: StreamKey }
)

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
    const team = projectByNumber(state, project)?.team ?? null
    yield { category: 'run_artifacts', source: 'run', form: 'blob', team, ...file }
  }
}

/** Yields the items of the in-memory tables. */
export function* liveItems(state: State): Generator<StoredItem> {
  for (const row of allModels(state))
    for (const tree of treesOfModel(row))
      yield { category: 'models', source: 'model', form: 'tree', ...ownedBy(row), ...contentOf(tree) }
  for (const row of allVolumes(state))
    for (const tree of treesOfVolume(row)) {
      const item = { ...ownedBy(row), ...contentOf(tree), isFallback: tree === row.status.fallback }
      yield { category: 'volumes', source: 'volume', form: 'tree', ...item }
    }
  yield* uploads(state)
  for (const task of state.tasks.values()) yield* itemsOfTask(task, state.workloads.get(task.workload))
  for (const row of state.images.values())
    yield {
      category: 'images',
      source: 'image',
      form: 'image',
      id: row.digest,
      owner: row.imported_by.replace(/^user:/, ''),
      team: null,
      sha256: hexOf(row.digest),
      bytes: blobsOf(row).reduce((sum, { bytes }) => sum + bytes, 0),
      holders: row.holders,
      blobs: blobsOf(row).map(({ digest }) => hexOf(digest)),
    }
}

/** Yields the logs, usage streams and outputs of all attempts of a task. */
export function* itemsOfTask(task: TaskRow, workload: WorkloadRow | undefined): Generator<StoredItem> {
  const { owner = null, spec, build } = workload ?? {}
  const team = spec?.team ?? null
  const common = { source: 'task', id: task.id, owner, team, ...(workload && { workload }) } as const
  for (const { attempt, artifacts, ...streams } of [task, ...(task.past ?? [])]) {
    for (const kind of ['log', 'metrics'] as const) {
      const [stream, key] = [streams[kind], { task: task.id, attempt, kind }]
      const category = kind === 'log' ? 'logs' : 'usage'
      if (stream) yield { category, form: 'stream', key, ...common, ...contentOf(stream) }
    }
    const category = build ? 'kernels' : 'outputs'
    for (const tree of [artifacts, artifacts?.previous])
      if (tree)
        yield { category, form: 'tree', isFallback: tree !== artifacts, ...common, ...contentOf(tree) }
  }
}

/** Each part of an uploaded tree is an upload of its own. An upload that no other category claims counts as code. */
function* uploads(state: State): Generator<StoredItem> {
  const claims = new Map<string, Pick<StoredItem, 'category' | 'owner' | 'team'>>()
  const claim = (sha256: string, category: DataCategory, row?: ResourceRow) => {
    for (const part of [sha256, ...(state.blobs.get(sha256)?.tree?.blobs ?? [])])
      claims.set(part, { category, owner: row?.owner ?? null, team: row?.team ?? null })
  }
  for (const row of state.releases.values())
    for (const { sha256 } of manifestOf(row).files) claim(sha256, 'releases')
  for (const row of state.resources.values())
    if (row.kind === 'dataset' || row.kind === 'notebook')
      for (const ref of [row, ...row.past].flatMap(({ refs }) => refs))
        if (ref.startsWith('blob:')) claim(ref.slice('blob:'.length), `${row.kind}s`, row)
  for (const [sha256, row] of state.blobs) {
    const use = claims.get(sha256) ?? { category: 'code', owner: payersOf(row)[0] ?? null, team: null }
    yield {
      source: 'upload',
      form: 'blob',
      id: sha256,
      sha256,
      bytes: row.bytes,
      holders: row.holders,
      ...use,
    }
  }
}

/** Yields the digest of each blob of an item, a tree's manifest first. A stream has none. Throws like `Blobs.open`. */
export async function* blobsOfItem(blobs: Pick<Blobs, 'open'>, item: StoredItem): AsyncGenerator<string> {
  if (item.form === 'image') yield* item.blobs
  else if (item.form !== 'stream') yield item.sha256
  if (item.form === 'tree') for await (const [sha256] of blobsOfTree(blobs, item)) yield sha256
}

/** Whether the nodes must have the full number of replicas of an item. */
export const needsReplicas = (item: StoredItem): boolean => !item.isFallback && !isOnStorage(item)

const ownedBy = ({ id, owner, team }: ResourceRow) => ({ id, owner, team })

const contentOf = ({ sha256, stored, bytes, holders }: StoredOutput) => ({
  sha256,
  bytes: stored ?? bytes,
  holders,
})
