// Gives a job the outputs of the one that it resumes, as its attempt 0. A new attempt already starts with the outputs
// of the one before it, so replication, prefetching, backups and deletion need no other path.
import { formatBytes, isFinal, permits, type StoredReason, taskName } from '../../../contract/index.ts'
import { volumeUses } from '../../../contract/kinds/volume.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import { isOnStorage } from '../storage/output-storage.ts'
import { tasksOfSpec } from './spec-tasks.ts'
import type { PastAttempt, State, StoredOutput, WorkloadRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { isSavable, unsavedOf } from '../tasks/unsaved.ts'
import { userActorOf } from '../users/user-ids.ts'
import { workloadTarget } from './access.ts'
import { withFiles } from '../tasks/attempts.ts'
import { expiredOf } from '../deletion/retention.ts'
import { discount } from '../storage/storage.ts'

type Spec = WorkloadRow['spec']

/** Returns the ID of the job to resume instead of one that ended before it had received that job's outputs. */
export const passesOnTo = ({ state, spec, resumed_at }: WorkloadRow): string | undefined =>
  isFinal(state) && !resumed_at ? spec.resume : undefined

/** Returns each task of a spec, with the task that it continues and that task's outputs. */
export function pairTasks({ tasks }: State, earlier: WorkloadRow, spec: Spec) {
  return tasksOfSpec(spec).map((task) => {
    const isOnly = earlier.tasks.length === 1 && !spec.array
    const from = tasks.get(isOnly ? (earlier.tasks[0] ?? '') : `${earlier.id}-${taskName(task)}`)
    return { task, from, tree: (from && withFiles(from).artifacts) ?? undefined }
  })
}

/** Returns the upload that a job's outputs were written on top of. It may only pass on those that it has resumed. */
export function uploadBehind(state: State, row: WorkloadRow): string | undefined {
  const passesOn = pairTasks(state, row, row.spec).some(
    ({ from, tree }) => from && tree && withFiles(from).attempt === 0,
  )
  return passesOn ? row.resumed_upload : row.spec.code?.upload
}

/** Returns why a spec cannot start from the outputs of a job that has ended, or undefined if it can. */
export function obstacleToResume(state: State, earlier: WorkloadRow, spec: Spec): Message | undefined {
  if (expiredOf(state, earlier)?.outputs) return message('resume.expired')
  const exists = (tree?: StoredOutput) =>
    !!tree && (isOnStorage(tree) || tree.holders.some((node) => state.nodes.has(node)))
  const pairs = pairTasks(state, earlier, spec)
  for (const { task, from, tree } of pairs) {
    if (from && unsavedOf(from).some((files) => isSavable(from, files)))
      return message('resume.unsaved', { id: earlier.id })
    if (tree && !exists(tree) && !exists(tree.previous)) return message('resume.lost')
    const { disk } = task.resources
    if (tree && disk && tree.bytes > disk)
      return message('resume.disk', { size: formatBytes(tree.bytes), disk: formatBytes(disk) })
  }
  const shared = writablePlaces(spec).intersection(writablePlaces(earlier.spec))
  const mayHaveCheckpoint = pairs.some(({ tree }) => tree?.files) || (earlier.started_at && shared.size)
  return mayHaveCheckpoint ? undefined : message('resume.no_outputs')
}

/** A job that writes its checkpoints to one of these places needs no outputs. */
const writablePlaces = (spec: Spec) =>
  new Set([
    ...(spec.mounts ?? []).flatMap(({ path, read_only }) => (read_only ? [] : path)),
    ...volumeUses(spec).flatMap(({ name, read_only }) => (read_only ? [] : name)),
    ...(spec.storages ?? []).map(({ storage }) => storage),
  ])

/** Records the outputs of the ended job `id` in the tasks of `row`. Returns the reason if that is impossible. */
export function pinOutputs(tx: Transaction, row: WorkloadRow, id: string): StoredReason | undefined {
  const earlier = tx.getOrThrow('workloads', id, 'experiment')
  const cause = mayReadOutputs(tx.state, row.owner, earlier)
    ? obstacleToResume(tx.state, earlier, row.spec)
    : message('resume.unavailable')
  if (cause) return { code: 'output_missing', text: message('resume.failed', { id, cause }) }
  let bytes = 0
  for (const { task, tree } of pairTasks(tx.state, earlier, row.spec)) {
    if (!tree) continue
    const own = tx.getOrThrow('tasks', `${row.id}-${taskName(task)}`, 'task')
    tx.put('tasks', own.id, { ...own, past: [attemptZero(tree, tx.at)] })
    bytes += tree.stored ?? tree.bytes
  }
  if (earlier.owner === row.owner) discount(tx, row.owner, 'outputs', bytes)
  return undefined
}

/** Whether a user may read the outputs of a workload now. */
export function mayReadOutputs(state: State, user: string, row: WorkloadRow): boolean {
  const actor = userActorOf(state, user)
  const target = workloadTarget(state, row)
  return !row.trashed && (row.owner === user || (!!actor && permits(actor, 'artifact:read', target)))
}

const attemptZero = ({ original: _, ...artifacts }: StoredOutput, finished_at: string): PastAttempt => ({
  attempt: 0,
  node: null,
  gpus: [],
  reason: null,
  exit_code: null,
  started_at: null,
  finished_at,
  log: null,
  artifacts,
})

/** Records the warnings of a node that has restored the outputs. A job has at most one of each kind. */
export function addResumeNotes(tx: Transaction, { id, notes }: CommandOf<'workload.resume_notes'>): void {
  const row = tx.getOrThrow('workloads', id, 'workload')
  const byKind = new Map([...(row.resume_notes ?? []), ...notes].map((note) => [note.key, note]))
  tx.put('workloads', id, { ...row, resume_notes: [...byKind.values()] })
}
