import { isFinal } from '../../contract/index.ts'
import { blobsOf, hexOf } from '../state/images.ts'
import { type ModelRow, treesOfModel } from '../state/models.ts'
import type { ImageRow, ResourceRow, State, StoredOutput, StoredTree, TaskRow } from '../state/state.ts'
import { treesOfVolume, type VolumeRow } from '../state/volumes.ts'
import type { HeldBlob } from './blobs.ts'
import type { StreamKey } from './store.ts'
import type { HeldStream } from './streams.ts'
import { isOnStorage } from '../state/output-storage.ts'

/** An under-replicated item that this agent must copy. */
export interface Repair {
  readonly task: string
  readonly attempt: number
  readonly kind: 'log' | 'metrics' | 'artifacts'
  readonly sha256: string
  /** The replica nodes that are still in the cluster. */
  readonly holders: readonly string[]
}

const kinds = ['log', 'metrics', 'artifacts'] as const
const hour = 60 * 60_000

/** How long unreferenced data is retained, in ms. */
export const grace = {
  /** For streams, and for files that were referenced earlier. */
  released: hour,
  /** For files that were never seen referenced. Their attempt or upload may still be in progress. */
  unknown: 24 * hour,
}

/** The holders whose copies exist: a node that was removed took its copies along. */
function present(state: State, holders: readonly string[]): string[] {
  return holders.filter((node) => state.nodes.has(node))
}

/** Only the last holder repairs, so no two nodes do it at once. */
function isLastHolder(state: State, self: string, holders: readonly string[]): boolean {
  return state.nodes.size > 1 && holders.length === 1 && holders[0] === self
}

/**
 * Returns the repairs that this agent must do. It scans thousands of tasks, so it avoids allocating for healthy ones.
 */
export function repairs(state: State, self: string): Repair[] {
  const found: Repair[] = []
  const look = (task: string, ended: Ended) => {
    for (const kind of kinds) {
      const kept = ended[kind]
      if (!kept?.holders.includes(self)) continue
      const holders = present(state, kept.holders)
      if (isLastHolder(state, self, holders))
        found.push({ task, attempt: ended.attempt, kind, sha256: kept.sha256, holders })
    }
  }
  state.tasks.forEach((row) => {
    if (row.past) for (const ended of row.past) look(row.id, ended)
    if (isFinal(row.state)) look(row.id, row)
  })
  return found
}

type Ended = Pick<TaskRow, 'attempt'> & Partial<Pick<TaskRow, (typeof kinds)[number]>>

/** What was kept of each attempt that is over. */
function endedOf(row: TaskRow): Ended[] {
  return [...(row.past ?? []), ...(isFinal(row.state) ? [row] : [])]
}

/** The sealed log or metrics of a finished attempt. */
export interface KeptStream {
  readonly key: StreamKey
  readonly sha256: string
  readonly holders: readonly string[]
}

/** Yields the streams that this agent shares with other replicas. */
export function* streamsHeldBy(tasks: Iterable<TaskRow>, self: string): Generator<KeptStream> {
  for (const row of tasks)
    for (const ended of endedOf(row))
      for (const kind of ['log', 'metrics'] as const) {
        const { sha256, holders = [] } = ended[kind] ?? {}
        if (sha256 !== undefined && holders.length > 1 && holders.includes(self))
          yield { key: { task: row.id, attempt: ended.attempt, kind }, sha256, holders }
      }
}

/** Returns the uploads of which this agent has the only replica. */
export function lonelyUploads(state: State, self: string): { sha256: string; bytes: number }[] {
  return [...state.blobs]
    .filter(([, row]) => isLastHolder(state, self, present(state, row.holders)))
    .map(([sha256, row]) => ({ sha256, bytes: row.bytes }))
}

/** Returns the trees that a volume or a model retains. */
export function treesOfResource(row: ResourceRow): StoredTree[] {
  if (row.kind === 'model') return treesOfModel(row as ModelRow)
  return row.kind === 'volume' ? treesOfVolume(row as VolumeRow) : []
}

/** Returns the trees of volumes and models of which this agent has the only replica. */
export function lonelyTrees(state: State, self: string): { row: ResourceRow; tree: StoredTree }[] {
  return [...state.resources.values()].flatMap((row) =>
    treesOfResource(row)
      .filter((tree) => isLastHolder(state, self, present(state, tree.holders)))
      .map((tree) => ({ row, tree })),
  )
}

/** Returns the imported images of which this agent has the only replica. */
export function lonelyImages(state: State, self: string): ImageRow[] {
  return [...state.images.values()].filter((row) => isLastHolder(state, self, present(state, row.holders)))
}

/** Yields the uploads and image blobs that this agent should store, each with all of its replica nodes. */
export function* heldBy(state: State, self: string): Generator<[string, readonly string[]]> {
  for (const [sha256, { holders }] of state.blobs) if (holders.includes(self)) yield [sha256, holders]
  for (const row of state.images.values())
    if (row.holders.includes(self)) for (const { digest } of blobsOf(row)) yield [hexOf(digest), row.holders]
}

/**
 * Returns the digests of image blobs: those that this agent stores for the cluster, and those that it only forwarded.
 */
export function imageBlobs(state: State, self: string): { kept: Set<string>; passing: Set<string> } {
  const kept = new Set<string>()
  const passing = new Set<string>()
  for (const row of state.images.values())
    for (const { digest } of blobsOf(row)) (row.holders.includes(self) ? kept : passing).add(hexOf(digest))
  return { kept, passing }
}

/**
 * Whether a local stream can be deleted: its task was deleted, or its attempt has ended and it is stored
 * elsewhere. `archived` is its task, if that is in the archive.
 */
export function isUselessStream(
  state: State,
  self: string,
  held: HeldStream,
  now: number,
  archived?: TaskRow,
): boolean {
  if (now - held.touched < grace.released) return false
  const row: TaskRow | undefined = state.tasks.get(held.task) ?? archived
  if (!row) return true
  const kept = endedOf(row).find(({ attempt }) => attempt === held.attempt)?.[held.kind]
  if (!kept) return isForgotten(row, held.attempt)
  const holders = present(state, kept.holders)
  return isOnStorage(kept) || (holders.length >= 2 && !holders.includes(self))
}

/** Of a task that is started again and again only the newest attempts are remembered, and the one that it goes on from. */
const isForgotten = ({ past = [] }: TaskRow, attempt: number): boolean =>
  attempt < (past.at(1)?.attempt ?? 0) && past.every((one) => one.attempt !== attempt)

/** Whether a row refers to this digest directly. Files listed in manifests are not covered. */
export function isNamed(state: State, manifests: ReadonlySet<string>, sha256: string): boolean {
  return state.blobs.has(sha256) || manifests.has(sha256)
}

/** Returns the trees that a task retains on nodes: its outputs, those of earlier attempts, and their previous syncs. */
export const outputTreesOf = (task: TaskRow): StoredOutput[] =>
  [task, ...(task.past ?? [])]
    .flatMap(({ artifacts }) => [artifacts ?? [], artifacts?.previous ?? []].flat())
    .filter((tree) => !isOnStorage(tree))

/** Returns the manifest of each tree of tasks and resources, with its replica nodes. */
export function manifestsOf(
  tasks: Iterable<TaskRow>,
  resources: Iterable<ResourceRow> = [],
): Map<string, readonly string[]> {
  const manifests = new Map<string, readonly string[]>()
  const add = ({ sha256, holders }: Pick<StoredOutput, 'sha256' | 'holders'>) =>
    manifests.set(sha256, [
      ...(manifests.get(sha256) ?? []).filter((node) => !holders.includes(node)),
      ...holders,
    ])
  for (const row of tasks) outputTreesOf(row).forEach(add)
  for (const row of resources) treesOfResource(row).forEach(add)
  return manifests
}

/**
 * Whether an unreferenced file's grace period is over. `released` has its touch time when it was last seen referenced.
 * A later touch makes it count as new.
 */
export function mayBeSwept(blob: HeldBlob, released: ReadonlyMap<string, number>, now: number): boolean {
  const wait = released.get(blob.sha256) === blob.touched ? grace.released : grace.unknown
  return now - blob.touched >= wait
}
