import {
  holdsResources,
  isFinal,
  isLegal,
  type StoredReason,
  type RunState,
  type WorkloadEvent,
  workloadState,
} from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { withRetryHint } from './retry-hint.ts'
import type { WorkloadRow, TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { holdAfterFailedUpdate } from '../tasks/failed-update.ts'
import { notify } from '../settings/notify.ts'

/**
 * Stops the rest of a gang if one of its tasks has failed, and updates the workload's status. Tasks of an array are
 * independent.
 */
export function failGang(tx: Transaction, id: string): void {
  const workload = tx.getOrThrow('workloads', id, 'workload')
  const tasks = tasksOf(tx, workload)
  const failed = tasks.find((task) => task.state === 'Failed')
  const alone = workload.spec.array !== undefined
  if (failed && !alone && !workload.stop_requested && !tasks.every((task) => isFinal(task.state)))
    return requestStop(tx, workload, {
      code: 'peer_failed',
      text: message('workload.state', { name: failed.id, state: 'Failed', cause: failed.reason?.text }),
    })
  updateStatus(tx, id)
}

/** Derives the state, reason and times of a workload from its tasks. A correction may replace one final state with another. */
export function updateStatus(tx: Transaction, id: string, { isCorrection = false } = {}): void {
  const workload = tx.getOrThrow('workloads', id, 'workload')
  // A pipeline or sweep ends when its controller says so.
  if (workload.flow) return
  const tasks = tasksOf(tx, workload)
  const states = tasks.map((task) => task.state)
  const seen = workloadState(states, workload.spec.array !== undefined)
  // A restarting task must not cause an illegal state transition of its workload.
  const state =
    seen === workload.state || (isCorrection && isFinal(seen)) || isLegal(workload.state, seen)
      ? seen
      : workload.state
  const ended = isFinal(state)
  const next = {
    ...workload,
    state,
    reason: ended
      ? withRetryHint(tx.state, workload, tasks, causeOf(tasks))
      : waitingFor(state, workload, tasks),
    started_at: workload.started_at ?? earliest(tasks.map((task) => task.started_at)),
    // Use the tasks' end time, because the report from an unreachable node arrives late.
    finished_at: ended ? (latest(tasks.map((task) => task.finished_at)) ?? tx.at) : null,
    ...(ended && !isFinal(workload.state) && workload.nominated ? { nominated: null } : {}),
  }
  // Always write the row, so that its version changes with every change of a task.
  tx.put('workloads', id, next)
  if (state !== workload.state && state !== 'Accepted') stateEvent(tx, next, state)
  if (ended && !isFinal(workload.state)) holdAfterFailedUpdate(tx, workload, tasks[0])
}

function waitingFor(state: RunState, workload: WorkloadRow, tasks: readonly TaskRow[]): StoredReason | null {
  if (state !== 'Queued' && state !== 'Accepted') return null
  return workload.reason ?? tasks.find((task) => task.state === 'Queued')?.reason ?? null
}

function causeOf(tasks: readonly TaskRow[]): StoredReason | null {
  const failed = tasks.filter((task) => task.state === 'Failed')
  const [first] = failed.length ? failed : tasks.filter((task) => task.state === 'Stopped')
  if (failed.length < 2 || !first) return first?.reason ?? null
  const text = message('end.many_failed', {
    failed: failed.length,
    total: tasks.length,
    id: first.id,
    cause: first.reason?.text,
  })
  return { code: first.reason?.code ?? 'failed', text }
}

const earliest = (times: readonly (string | null)[]) =>
  times.filter((time) => time !== null).toSorted()[0] ?? null

const latest = (times: readonly (string | null)[]) =>
  times
    .filter((time) => time !== null)
    .toSorted()
    .at(-1) ?? null

type NewState = Exclude<RunState, 'Accepted'>
const lowerCase = (state: NewState) => state.toLowerCase() as Lowercase<NewState>

export function stateEvent(
  tx: Transaction,
  workload: Omit<WorkloadRow, 'resource_version'>,
  state: NewState,
): void {
  const { name, reason } = workload
  const text = message('workload.state', { name, state, cause: reason?.text })
  workloadEvent(tx, workload, lowerCase(state), text, reason)
}

/** Records an event whose code begins with the workload's kind, for example `experiment.accepted`. */
export function workloadEvent(
  tx: Transaction,
  { kind, id }: Pick<WorkloadRow, 'kind' | 'id'>,
  what: WorkloadEvent,
  text: Message,
  reason: StoredReason | null = null,
): void {
  tx.event(`${kind}.${what}`, { kind, id }, text, reason)
  notify(tx, id, what, text)
}

export function taskEvent(
  tx: Transaction,
  task: Pick<TaskRow, 'id'>,
  state: NewState,
  reason: StoredReason | null,
): void {
  const text = message('workload.state', { name: task.id, state, cause: reason?.text })
  tx.event(`task.${lowerCase(state)}`, { kind: 'task', id: task.id }, text, reason)
}

/** Stops the pending tasks of a workload. The nodes see `stop_requested` and stop the others. */
export function requestStop(tx: Transaction, workload: WorkloadRow, reason: StoredReason): void {
  tx.put('workloads', workload.id, { ...workload, stop_requested: true, ...(workload.flow && { reason }) })
  for (const task of tasksOf(tx, workload)) {
    if (isFinal(task.state) || holdsResources(task.state)) continue
    tx.put('tasks', task.id, { ...task, state: 'Stopped', reason, finished_at: tx.at })
    taskEvent(tx, task, 'Stopped', reason)
  }
  failGang(tx, workload.id)
}

/** Returns the version of a workload as the API shows it: the newest of its own and those of its tasks. */
export function workloadVersion(row: WorkloadRow, tasks: readonly TaskRow[]): number {
  return tasks.reduce((newest, task) => Math.max(newest, task.resource_version), row.resource_version)
}

export function tasksOf(tx: Transaction, workload: WorkloadRow): TaskRow[] {
  return workload.tasks.map((id) => tx.getOrThrow('tasks', id, 'task'))
}
