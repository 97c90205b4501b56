import { isFinal, ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import type { TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { evictGang, suspendIdle } from './eviction.ts'
import { peersOf, workloadFor } from './gangs.ts'
import { failGang, tasksOf } from '../workloads/status.ts'
import { notify } from '../settings/notify.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { settingOf } from '../settings/config.ts'
import type { State } from '../state.ts'

/** Records that a task is idle or busy again, and stops its gang if the spec has an idle limit. */
export function idle(tx: Transaction, { task: id, attempt, idle_seconds }: CommandOf<'task.idle'>): void {
  const task = tx.getOrThrow('tasks', id, 'task')
  if (task.attempt !== attempt || task.state !== 'Running' || task.saving || task.suspension)
    throw new ProblemError('stale_attempt', `Attempt ${attempt} of ${id} is not running.`)
  if (idle_seconds === 0) {
    tx.put('tasks', id, { ...task, idle_seconds: idledUntil(task, tx.at), idle_since: null })
    return
  }
  const reason = {
    code: 'idle',
    text: message('end.idle', { gpus: task.gpus.length > 0, seconds: idle_seconds }),
  }
  tx.event('task.idle', { kind: 'task', id }, message('about', { name: id, text: reason.text }), reason)
  if (task.gpus.length) notifyOnce(tx, task, reason.text)
  const since = new Date(Date.parse(tx.at) - idle_seconds * 1000).toISOString()
  // A new leader counts from zero, so keep the earlier start of the idle period.
  tx.put('tasks', id, { ...task, idle_since: task.idle_since ?? since })
  const bound = idleStopOf(tx.state, task)
  if (bound === undefined || idle_seconds < bound || task.evict) return
  if (!decidersOf([task, ...peersOf(tx, task)]).every((one) => one.id === id || one.idle_since)) return
  const { kind, grace_seconds } = workloadFor(tx, task)
  if (kind === 'session' && suspendIdle(tx, tx.getOrThrow('tasks', id, 'task'), reason)) return
  evictGang(tx, task, { cause: 'idle', reason, grace_seconds, then: 'stop' })
  failGang(tx, task.workload)
}

/** Returns the idle seconds after which a task is stopped. For a session, that is the admin's limit for unused GPUs. */
export function idleStopOf(state: State, task: TaskRow): number | undefined {
  const row = state.workloads.get(task.workload)
  if (row?.kind !== 'session') return row?.spec.idle_stop_seconds
  return (task.gpus.length && settingOf(state, 'session-idle-limit')) || undefined
}

/** Returns when a session with unused GPUs will be stopped, in ms since 1970, once it has been reported as idle. */
export function idleStopAt(state: State, task: TaskRow): number | undefined {
  const seconds = idleStopOf(state, task)
  return seconds && task.idle_since ? Date.parse(task.idle_since) + 1000 * seconds : undefined
}

/** Only the first task with idle GPUs reports for its workload. */
function notifyOnce(tx: Transaction, task: TaskRow, text: Message): void {
  const workload = tx.getOrThrow('workloads', task.workload, 'workload')
  if (
    !tasksOf(tx, workload).some(
      ({ state, gpus, idle_since }) => state === 'Running' && gpus.length && idle_since,
    )
  )
    notify(tx, workload.id, 'idle', message('about', { name: workload.name, text }))
}

/**
 * Returns the tasks that decide whether a gang is idle. If some tasks have GPUs, those without, such as a launcher,
 * are ignored.
 */
export function decidersOf(gang: readonly TaskRow[]): TaskRow[] {
  const left = gang.filter(({ state, saving }) => !isFinal(state) && !saving)
  const withGpus = left.filter(({ resources }) => resources.gpu > 0)
  return withGpus.length ? withGpus : left
}

/** Returns the total idle time of an attempt until `then`, in seconds. */
export function idledUntil({ idle_seconds = 0, idle_since }: TaskRow, then: string | number): number {
  const now = idle_since ? (new Date(then).getTime() - Date.parse(idle_since)) / 1000 : 0
  return idle_seconds + Math.max(0, now)
}
