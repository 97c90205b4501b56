import { isFinal } from '../../../contract/index.ts'
import { blobsOf, hexOf } from '../../state/images.ts'
import { type ModelRow, treesOfModel } from '../../state/models.ts'
import type { ResourceRow, State, StoredOutput, StoredTree, TaskRow } from '../../state/state.ts'
import { treesOfVolume, type VolumeRow } from '../../state/volumes.ts'
import type { HeldBlob } from '../blobs/local-blobs.ts'
import type { StreamKey } from '../store.ts'
import type { HeldStream } from '../streams/local-streams.ts'
import { isOnStorage } from '../../state/output-storage.ts'
import { isSurplusOn } from '../../state/replication.ts'

const hour = 60 * 60_000

/** How long unreferenced data is retained, in ms. */
export const grace = {
  /** For streams, and for files that were referenced earlier. */
  released: hour,
  /** For files that were never seen referenced. Their attempt or upload may still be in progress. */
  unknown: 24 * hour,
}

type Ended = Pick<TaskRow, 'attempt'> & Partial<Pick<TaskRow, 'log' | 'metrics'>>

/** Returns the ended attempts of a task. */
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

/** Returns the trees that a volume or a model retains. */
export function treesOfResource(row: ResourceRow): StoredTree[] {
  if (row.kind === 'model') return treesOfModel(row as ModelRow)
  return row.kind === 'volume' ? treesOfVolume(row as VolumeRow) : []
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
 * Whether a local stream can be deleted: it has expired, its task was deleted, or its attempt has ended and it is stored
 * elsewhere. `archived` is its task, if that is in the archive.
 */
export function isUselessStream(
  state: State,
  self: string,
  held: HeldStream,
  now: number,
  archived?: TaskRow,
): boolean {
  const row: TaskRow | undefined = state.tasks.get(held.task) ?? archived
  if (row?.expired?.[held.kind === 'log' ? 'logs' : 'metrics']) return true
  if (now - held.touched < grace.released) return false
  if (!row) return true
  const kept = endedOf(row).find(({ attempt }) => attempt === held.attempt)?.[held.kind]
  if (!kept) return isForgotten(row, held.attempt)
  return isOnStorage(kept) || isSurplusOn(state, self, kept)
}

/** Whether an attempt has left the task's history, which retains only the newest ones and the one that it resumes from. */
const isForgotten = ({ past = [] }: TaskRow, attempt: number): boolean =>
  attempt < (past.at(1)?.attempt ?? 0) && past.every((one) => one.attempt !== attempt)

/** Whether a row needs this blob on this node. Files listed in manifests are not covered. */
export function isNamed(state: State, self: string, manifests: ReadonlySet<string>, sha256: string): boolean {
  const holders = state.blobs.get(sha256)?.holders
  return (!!holders && !isSurplusOn(state, self, { sha256, holders })) || manifests.has(sha256)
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
