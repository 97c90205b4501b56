import { isFinal, ProblemError } from '../../../contract/index.ts'
import type { CommandOf } from '../commands.ts'
import type { Archived, ArchiveRow, State, TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { tasksOf } from './status.ts'
import { storedBytesOf } from '../storage/storage-totals.ts'
import { isOnStorage } from '../storage/output-storage.ts'
import { isInActiveFlow } from './flows.ts'

/** The key of the only row of `archive`. */
export const theArchive = 'self'
const empty = { workloads: 0, recalled_at: 0, holders: {}, images: {}, stored: [] }

export const archiveOf = (state: Pick<State, 'archive'>): Omit<ArchiveRow, 'resource_version'> =>
  state.archive.get(theArchive) ?? empty

/** Moves finished workloads to the archive. Workloads that were deleted in the meantime are skipped. */
export function archive(tx: Transaction, { ids }: CommandOf<'workloads.archive'>): void {
  const records: Archived[] = []
  for (const id of ids) {
    const workload = tx.get('workloads', id)
    const tasks = workload ? tasksOf(tx, workload) : []
    if (!workload || ![workload, ...tasks].every(({ state }) => isFinal(state))) continue
    if (isInActiveFlow(tx.state, workload) || tasks.some(({ unsaved }) => unsaved)) continue
    const record = { workload, tasks }
    tx.archive({ record, kept: true })
    for (const task of workload.tasks) tx.delete('tasks', task)
    tx.delete('workloads', id)
    records.push(record)
  }
  if (records.length) count(tx, records, 1)
}

/**
 * Moves a workload from the archive back to the in-memory tables. Throws ProblemError `busy` if the record may be
 * stale.
 */
export function recall(tx: Transaction, command: CommandOf<'workload.recall'>): void {
  const { record: first, more = [], read_at } = command
  const records = [first, ...more].filter(({ workload }) => !tx.get('workloads', workload.id))
  if (!records.length) return
  // The workload may have been restored, and then changed or deleted, since it was read.
  if (read_at < archiveOf(tx.state).recalled_at)
    throw new ProblemError('busy', `${first.workload.name} is being restored from the archive.`, {
      hint: 'Try again.',
    })
  for (const record of records) {
    tx.archive({ record, kept: false })
    // The storage totals look up a task's owner in its workload.
    tx.restore('workloads', record.workload.id, { ...record.workload, recalled: tx.index })
    for (const task of record.tasks) tx.restore('tasks', task.id, task)
  }
  count(tx, records, -1)
}

/** Changes the tasks of records that were read at the entry `readAt`. Throws ProblemError `busy` if they may be stale. */
export function rewriteArchived(
  tx: Transaction,
  records: readonly Archived[],
  readAt: number,
  change: (task: TaskRow) => TaskRow,
  changeWorkload = (workload: Archived['workload']) => workload,
): void {
  if (readAt < archiveOf(tx.state).recalled_at) throw new ProblemError('busy', 'The archive has changed.')
  const changed = records.map(({ workload, tasks }) => ({
    workload: changeWorkload(workload),
    tasks: tasks.map(change),
  }))
  for (const record of changed) tx.archive({ record, kept: true })
  count(tx, records, -1)
  count(tx, changed, 1)
}

function count(tx: Transaction, records: readonly Archived[], sign: 1 | -1): void {
  const before = archiveOf(tx.state)
  const holders = new Map(Object.entries(before.holders))
  for (const key of records.flatMap(holdersIn)) {
    const left = (holders.get(key) ?? 0) + sign
    if (left > 0) holders.set(key, left)
    else holders.delete(key)
  }
  const stored = new Map(before.stored)
  for (const { workload, tasks } of records)
    for (const task of tasks)
      stored.set(workload.owner, (stored.get(workload.owner) ?? 0) + sign * storedBytesOf(task))
  tx.put('archive', theArchive, {
    workloads: before.workloads + sign * records.length,
    recalled_at: sign < 0 ? tx.index : before.recalled_at,
    holders: Object.fromEntries(holders),
    images: sign < 0 ? before.images : usedImages(tx.state, before.images, records),
    stored: [...stored].filter(([, bytes]) => bytes > 0),
  })
}

/** Returns, for each stored output of a workload, the comma-separated IDs of the nodes that have a replica. */
export function holdersIn({ tasks }: Archived): string[] {
  return tasks
    .flatMap((task) => [task, ...(task.past ?? [])])
    .flatMap(({ log, metrics, artifacts }) => [log, metrics, artifacts])
    .flatMap((stored) =>
      stored?.holders.length && !isOnStorage(stored) ? [stored.holders.toSorted().join(',')] : [],
    )
}

/** Returns when each image was last used, leaving out images that are no longer on their node. */
function usedImages(
  { engineImages }: State,
  before: ArchiveRow['images'],
  records: readonly Archived[],
): ArchiveRow['images'] {
  const used = new Map(Object.entries(before))
  for (const { node, image_id, started_at, finished_at } of records.flatMap(({ tasks }) => tasks)) {
    const key = `${node}/${image_id}`
    const at = finished_at ?? started_at
    if (node && image_id && at && at > (used.get(key) ?? '')) used.set(key, at)
  }
  const isThere = (key: string) => {
    const [node = '', id = ''] = key.split('/')
    return engineImages.get(node)?.images.some((image) => image.id === id)
  }
  return Object.fromEntries([...used].filter(([key]) => isThere(key)))
}
