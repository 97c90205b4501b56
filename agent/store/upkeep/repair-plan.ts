import { isFinal } from '../../../contract/index.ts'
import { liveItems, type StoredItem } from '../../state/storage/replicated-content.ts'
import type { State, StoredOutput, TaskRow } from '../../state/state.ts'
import type { StreamKey } from '../store.ts'
import type { HeldStream } from '../streams/local-streams.ts'
import { isOnStorage } from '../../state/storage/output-storage.ts'
import { isSurplusOn, replicaCount } from '../../state/storage/replication.ts'

/** How long a stream stays after its last write, in ms, so that its readers can finish. */
const streamGrace = { deleted: 30_000, surplus: 3600_000 }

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

/**
 * Sorts the blobs that rows name directly, not through a manifest. This node must retain those in `kept`, and is a
 * recorded replica of those in `held`. `uploads` limits the uploads to these digests.
 */
export function namedBlobs(state: State, self: string, uploads?: Iterable<string>) {
  const kept = new Set<string>()
  const held: [sha256: string, holders: readonly string[]][] = []
  for (const item of [...liveItems(state, 'blob', uploads), ...liveItems(state, 'image')])
    for (const sha256 of item.form === 'image' ? item.blobs : [item.sha256]) {
      if (item.holders.includes(self)) held.push([sha256, item.holders])
      // Without a reachable replica, as after a recovery, this node may have the last copy.
      const isForwarded = item.form === 'image' && !item.holders.includes(self) && replicaCount(state, item)
      if (!isForwarded && !isSurplusOn(state, self, item)) kept.add(sha256)
    }
  return { kept, held }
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
  if (!row) return now - held.touched >= streamGrace.deleted
  if (now - held.touched < streamGrace.surplus) return false
  const stored = endedOf(row).find(({ attempt }) => attempt === held.attempt)?.[held.kind]
  if (!stored) return isForgotten(row, held.attempt)
  return isOnStorage(stored) || isSurplusOn(state, self, stored)
}

/** Whether an attempt has left the task's history, which retains only the newest ones and the one that it resumes from. */
const isForgotten = ({ past = [] }: TaskRow, attempt: number): boolean =>
  attempt < (past.at(1)?.attempt ?? 0) && past.every((one) => one.attempt !== attempt)

/** Returns the trees that a task retains on nodes: its outputs, those of earlier attempts, and their previous syncs. */
export const outputTreesOf = (task: TaskRow): StoredOutput[] =>
  [task, ...(task.past ?? [])]
    .flatMap(({ artifacts }) => [artifacts ?? [], artifacts?.previous ?? []].flat())
    .filter((tree) => !isOnStorage(tree))

/** Returns the manifest of each tree among the items, with its replica nodes. Outputs and trash on a storage are left out. */
export function manifestsOf(items: Iterable<StoredItem>): Map<string, readonly string[]> {
  const manifests = new Map<string, readonly string[]>()
  for (const item of items)
    if (item.form === 'tree' && !(['task', 'trash'].includes(item.source) && isOnStorage(item)))
      manifests.set(item.sha256, [...new Set([...item.holders, ...(manifests.get(item.sha256) ?? [])])])
  return manifests
}
