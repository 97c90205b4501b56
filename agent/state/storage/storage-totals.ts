// The bytes of each user's uploads and outputs. Transactions update them, so that a quota check reads no rows.
import { Map as ImmutableMap } from 'immutable'
import type { DataAmount } from '../../../contract/cluster/data.ts'
import { derived } from '../core/derived.ts'
import type { BlobRow, State, TaskRow } from '../state.ts'
import { quotaBytesOf, unsavedOf } from '../tasks/unsaved.ts'

/** Bytes by user name. */
type Totals = ImmutableMap<string, number>
const uploadTotals = derived<State['blobs'], Totals>()
type Amounts = ImmutableMap<string, DataAmount>
const uploadReplicas = derived<State['blobs'], Amounts>()
const outputTotals = derived<State['tasks'], Totals>()

/** Returns the bytes that the outputs, logs and metrics of a task and its earlier attempts take, saved or not. */
export function storedBytesOf(task: TaskRow): number {
  let sum = unsavedOf(task).reduce((total, files) => total + quotaBytesOf(files), 0)
  for (const { artifacts, log, metrics } of [task, ...(task.past ?? [])])
    sum += (artifacts?.stored ?? artifacts?.bytes ?? 0) + (log?.bytes ?? 0) + (metrics?.bytes ?? 0)
  return sum
}

export function uploadsByUser({ blobs }: State): Totals {
  const totals =
    uploadTotals.get(blobs) ??
    sumsBy(blobs, (row) => row.heir ?? row.uploaders).reduce<Totals>(
      (sum, row) => withUpload(sum, row, 1),
      ImmutableMap(),
    )
  uploadTotals.set(blobs, totals)
  return totals
}

/** Returns the number and size of the uploads for each list of holders, whose IDs are separated by commas. */
export function uploadsByHolders({ blobs }: State): Amounts {
  const amounts =
    uploadReplicas.get(blobs) ??
    sumsBy(blobs, (row) => row.holders).reduce<Amounts>(
      (sum, row) => withReplicas(sum, row, row.items),
      ImmutableMap(),
    )
  uploadReplicas.set(blobs, amounts)
  return amounts
}

/** Merges the rows that have the same key. Rows that were loaded together share their lists, so few remain. */
function sumsBy(blobs: State['blobs'], keyOf: (row: BlobRow) => unknown) {
  const sums = new Map<unknown, Omit<BlobRow, 'bytes'> & DataAmount>()
  blobs.forEach((row) => {
    const sum = sums.get(keyOf(row)) ?? { ...row, bytes: 0, items: 0 }
    if (sum.items++ === 0) sums.set(keyOf(row), sum)
    sum.bytes += row.bytes
  })
  return sums.values()
}

function withReplicas(amounts: Amounts, row: BlobRow | undefined, added: number): Amounts {
  if (!row) return amounts
  const key = String(row.holders)
  const { items = 0, bytes = 0 } = amounts.get(key) ?? {}
  return items + added
    ? amounts.set(key, { items: items + added, bytes: bytes + Math.sign(added) * row.bytes })
    : amounts.delete(key)
}

export function outputsByUser({ tasks, workloads }: State): Totals {
  const add = (sum: Totals, task: TaskRow) =>
    plus(sum, workloads.get(task.workload)?.owner ?? '', storedBytesOf(task))
  const totals = outputTotals.get(tasks) ?? tasks.reduce<Totals>(add, ImmutableMap())
  outputTotals.set(tasks, totals)
  return totals
}

/** Carries the totals over to a table in which one upload changed. */
export function updateUploadTotals(before: State['blobs'], after: State['blobs'], id: string): void {
  const known = uploadTotals.get(before)
  if (known) uploadTotals.set(after, withUpload(withUpload(known, before.get(id), -1), after.get(id), 1))
  const amounts = uploadReplicas.get(before)
  if (amounts)
    uploadReplicas.set(after, withReplicas(withReplicas(amounts, before.get(id), -1), after.get(id), 1))
}

/** Carries the totals over to a state in which one task changed. */
export function updateOutputTotals(before: State, after: State, id: string): void {
  const known = outputTotals.get(before.tasks)
  if (!known) return
  const was = before.tasks.get(id)
  const is = after.tasks.get(id)
  const added = (is ? storedBytesOf(is) : 0) - (was ? storedBytesOf(was) : 0)
  const owner = after.workloads.get((is ?? was)?.workload ?? '')?.owner
  if (added === 0) outputTotals.set(after.tasks, known)
  // A task can be restored before its workload. The totals are then computed again when they are needed.
  else if (owner !== undefined) outputTotals.set(after.tasks, plus(known, owner, added))
}

/** Returns the users who are charged for an upload. Each pays in full, so usage reveals nothing about other users' files. */
export const payersOf = ({ uploaders = [], heir }: BlobRow): string[] =>
  heir === undefined ? uploaders.map((uploader) => uploader.replace(/^user:/, '')) : [heir]

const withUpload = (totals: Totals, row: BlobRow | undefined, sign: 1 | -1): Totals =>
  row ? payersOf(row).reduce((sum, user) => plus(sum, user, sign * row.bytes), totals) : totals

const plus = (totals: Totals, user: string, bytes: number): Totals =>
  bytes === 0 ? totals : totals.set(user, totals.get(user, 0) + bytes)
