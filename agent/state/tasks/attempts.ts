import { isFinal, type StoredReason, type RunState } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { allocationOf } from '../quotas/gpu-allocations.ts'
import type { PastAttempt, TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { accountFor, accountForEarlierRuns } from '../quotas/accounting.ts'
import { noticeDrained } from '../nodes/drained.ts'
import { failGang, taskEvent, tasksOf } from '../workloads/status.ts'
import { detachVolumes } from '../volumes/volume-use.ts'

/** The number of earlier attempts that are retained per task. */
const mostPast = 20

export interface End {
  readonly state: Extract<RunState, 'Succeeded' | 'Failed' | 'Stopped'>
  readonly reason: StoredReason | null
}

/** Ends an attempt and its task. */
export function finish(tx: Transaction, task: TaskRow, { state, reason }: End): void {
  const ended = {
    ...task,
    state,
    reason,
    token_sha256: null,
    evict: null,
    finished_at: task.finished_at ?? tx.at,
  }
  tx.put('tasks', task.id, {
    ...ended,
    ...(task.saving && { saving: null }),
    ...(task.suspension && { suspension: null }),
  })
  taskEvent(tx, task, state, reason)
  attemptEnded(tx, ended)
  requeueFinishedRanks(tx, task)
  failGang(tx, task.workload)
}

/** Ends an attempt and queues its task again. `failure` is set if the attempt failed by itself. */
export function requeue(tx: Transaction, task: TaskRow, reason: StoredReason, failure?: StoredReason): void {
  const ended = { ...task, reason: failure ?? reason, finished_at: task.finished_at ?? tx.at }
  putQueued(tx, task, reason, { ...pastOf(ended), ...(failure ? { failed: true as const } : {}) })
  attemptEnded(tx, ended)
  requeueFinishedRanks(tx, task)
  failGang(tx, task.workload)
}

/** Ranks can only run together. */
function requeueFinishedRanks(tx: Transaction, { rank, workload: id }: TaskRow): void {
  if (rank === undefined) return
  const workload = tx.getOrThrow('workloads', id, 'workload')
  const tasks = tasksOf(tx, workload)
  const hasAny = (state: RunState) => tasks.some((task) => task.state === state)
  if (workload.stop_requested || hasAny('Failed') || !hasAny('Queued')) return
  const reason = { code: 'peer_retried', text: message('gang.restarted') }
  for (const task of tasks)
    if (isFinal(task.state))
      putQueued(tx, task, reason, pastOf({ ...task, finished_at: task.finished_at ?? tx.at }))
}

/** Queues a finished task again, with all of its retries. Its attempt has been accounted for already. */
export function reopen(tx: Transaction, ended: TaskRow, reason: StoredReason): void {
  const { results: _, oom_killed: __, whole_gpus: ___, deletions: ____, ...task } = ended
  // A task that ended while it was pending has no attempt to record.
  const past = task.node === null ? undefined : pastOf({ ...task, finished_at: task.finished_at ?? tx.at })
  putQueued(tx, { ...task, retried: 0, not_before: null, idle_since: null }, reason, past)
}

function putQueued(tx: Transaction, task: TaskRow, reason: StoredReason, past?: PastAttempt): void {
  tx.put('tasks', task.id, {
    ...withEditedRequest(tx, task),
    state: 'Queued',
    reason,
    node: null,
    runtime: null,
    gpus: [],
    token_sha256: null,
    boot_id: null,
    exit_code: null,
    started_at: null,
    finished_at: null,
    artifacts: null,
    log: null,
    metrics: null,
    evict: null,
    ...(task.saving && { saving: null }),
    ...(task.suspension && { suspension: null }),
    ...(task.resumed_at && { resumed_at: null, suspended_seconds: 0 }),
    ...(task.server ? { server: null } : {}),
    ...(task.warnings && { warnings: [] }),
    ...(past && { past: remembered([...(task.past ?? []), past]) }),
  })
  taskEvent(tx, task, 'Queued', reason)
}

/** An array may have been edited while this task was running. */
function withEditedRequest(tx: Transaction, task: TaskRow): TaskRow {
  const { edits, spec } = tx.getOrThrow('workloads', task.workload, 'workload')
  const role = spec.roles[task.role]
  if (!edits || !spec.array || !role) return task
  const { gpu: _, whole_gpus: __, ...rest } = task
  return { ...rest, resources: role.resources, ...(role.gpu && { gpu: role.gpu }) }
}

/** Returns the attempt whose output the next one starts with: the newest that saved files, or else attempt 0. */
export const continuedFrom = (past: readonly PastAttempt[] = []): PastAttempt | undefined =>
  past.findLast(({ attempt, started_at, artifacts }) => (started_at !== null || attempt === 0) && artifacts)

/**
 * Returns the attempt whose files are shown for a task: the current one if it has any, otherwise the one that it
 * continues.
 */
export const withFiles = (task: TaskRow): Pick<PastAttempt, 'attempt' | 'artifacts'> =>
  task.artifacts ? task : (continuedFrom(task.past) ?? task)

/** Returns an attempt of a task, unless it has been dropped from the history. */
export const attemptOf = (task: TaskRow, attempt: number): PastAttempt | TaskRow | undefined =>
  [...(task.past ?? []), task].find((one) => one.attempt === attempt)

/** Trims the attempt history, but always retains the attempt whose files the task continues from. */
function remembered(past: readonly PastAttempt[]): PastAttempt[] {
  const continued = continuedFrom(past)
  const newest = past.slice(-mostPast)
  return !continued || newest.includes(continued) ? newest : [continued, ...newest.slice(1)]
}

function pastOf(task: TaskRow & { finished_at: string }): PastAttempt {
  const { attempt, node, gpus, reason, exit_code, started_at, finished_at, log, artifacts, metrics, evict } =
    task
  return {
    attempt,
    node,
    gpus,
    reason,
    exit_code,
    started_at,
    finished_at,
    log,
    artifacts,
    metrics,
    ...(evict?.cause === 'preempted' && { preempted: evict.at }),
  }
}

/** Called whenever an attempt ends, with the task's row at that time. */
function attemptEnded(tx: Transaction, task: TaskRow): void {
  accountFor(tx, task)
  accountForEarlierRuns(tx, task)
  const allocation = allocationOf(tx.state, tx.get('workloads', task.workload), task, Date.parse(tx.at))
  if (allocation && allocation.end > allocation.start) tx.recordAllocation(task.id, allocation)
  if (task.node === null) return
  detachVolumes(tx, task)
  noticeDrained(tx, task.node)
}
