// The rules of a suspension, after `suspendInstead` has asked for one. See docs/design/scheduling.md#suspension.
import { ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import type { Rules, Transaction } from '../core/transaction.ts'
import { accountFor, accountForSuspension } from '../quotas/accounting.ts'
import { allocationOf } from '../quotas/gpu-allocations.ts'
import { scaledDown } from '../resources/endpoints.ts'
import { nominatedIn, occupantsOf } from '../scheduling/allocations.ts'
import { freeOf } from '../scheduling/capacity.ts'
import type { Eviction, TaskRow } from '../state.ts'
import type { Suspension } from '../workloads/rows.ts'
import { updateStatus } from '../workloads/status.ts'
import type { SuspensionCommand } from './commands.ts'
import { suspendIdle } from './eviction.ts'
import { isAbandoned, isSuspended } from './suspended.ts'

type Suspending = TaskRow & { readonly suspension: Suspension }

/** Throws ProblemError `stale_attempt` unless the attempt has a suspension, in this phase if one is given. */
function taskOf(tx: Transaction, named: { task: string; attempt: number }, phase?: Suspension['phase']) {
  const task = tx.getOrThrow('tasks', named.task, 'task')
  const { suspension } = task
  const isCurrent = task.attempt === named.attempt && !isAbandoned(task) && !task.saving
  if (isCurrent && suspension && (phase ?? suspension.phase) === suspension.phase) return task as Suspending
  throw new ProblemError(
    'stale_attempt',
    `Attempt ${named.attempt} of ${task.id} is not ${phase ?? 'suspended'}.`,
  )
}

function put(tx: Transaction, task: TaskRow): void {
  tx.put('tasks', task.id, task)
  updateStatus(tx, task.workload)
}

function suspendReplica(tx: Transaction, { task: id }: CommandOf<'task.suspend'>): void {
  if (!suspendIdle(tx, tx.getOrThrow('tasks', id, 'task'), scaledDown))
    throw new ProblemError('conflict', `${id} cannot be suspended.`)
}

/** Reserves the memory that the task needs while it is suspended, or else gives the suspension up. */
function reserve(tx: Transaction, command: CommandOf<'task.reserve'>): void {
  const task = taskOf(tx, command, 'suspending')
  const { memory, gpu_memory, pids } = command
  if (hasRoom(tx, task, memory))
    put(tx, { ...task, suspension: { ...task.suspension, memory, gpu_memory, pids } })
  else
    fallBack(tx, {
      ...command,
      type: 'task.fall_back',
      cause: message('suspend.no_memory', { bytes: memory }),
    })
}

function hasRoom({ state, at }: Transaction, task: TaskRow, memory: number): boolean {
  const node = state.nodes.get(task.node ?? '')
  if (!node) return false
  const others = occupantsOf(state, node.id).filter(({ id }) => id !== task.id)
  // The save would be wasted if the work that takes the GPU needed this memory at once.
  const staying = others.filter((other) => !other.evict && !isSuspended(other))
  const arriving = [...nominatedIn(state)]
    .flatMap((id) => state.workloads.get(id)?.nominated ?? [])
    .flatMap(({ until, places }) => (until > at ? places : []))
    .reduce((sum, place) => sum + (place.node === node.id ? place.resources.memory : 0), 0)
  const free = (occupants: readonly TaskRow[]) => freeOf(node, occupants).resources.memory
  return memory <= free(others) && memory <= free(staying) - arriving
}

/** Releases the GPU and the CPUs, and charges the run time so far. */
function suspended(tx: Transaction, command: CommandOf<'task.suspended'>): void {
  const task = taskOf(tx, command, 'suspending')
  const { id, suspension } = task
  const { reason } = suspension.fallback
  accountFor(tx, task)
  const cause = suspension.fallback.cause === 'idle' ? message('suspend.was_idle') : reason.text
  tx.event('task.suspended', { kind: 'task', id }, message('task.suspended', { id, cause }), reason)
  const allocation = allocationOf(tx.state, tx.get('workloads', task.workload), task, Date.parse(tx.at))
  if (allocation) tx.recordAllocation(id, { ...allocation, suspended: true })
  // The task may have grown until it was frozen, but not beyond what it holds.
  const memory = Math.max(suspension.memory, Math.min(command.memory, task.resources.memory))
  put(tx, {
    ...task,
    evict: null,
    reason: null,
    idle_seconds: 0,
    idle_since: null,
    suspension: { ...suspension, phase: 'suspended', since: tx.at, memory },
  })
}

/** Queues idle work for its GPU. With `restart`, it restarts on any GPU. */
function wake(tx: Transaction, command: CommandOf<'task.wake'>): void {
  const task = taskOf(tx, command)
  const { suspension } = task
  if (!suspension.wanted)
    tx.put('workloads', task.workload, {
      ...tx.getOrThrow('workloads', task.workload, 'workload'),
      queued_at: tx.at,
    })
  const reason = { code: 'restarted', text: message('suspend.restarted') }
  if (command.restart) abandon(tx, task, { ...suspension.fallback, reason, then: 'queue' })
  else if (!suspension.wanted) put(tx, { ...task, suspension: { ...suspension, wanted: true } })
}

/** Gives a suspended task its GPU and CPUs again. `place` has checked the placement like any other. */
export function beginResuming(tx: Transaction, id: string, overdue?: boolean): void {
  const task = tx.getOrThrow('tasks', id, 'task') as Suspending
  const row = tx.getOrThrow('workloads', task.workload, 'workload')
  // The time limit is reached later now.
  if (row.limit_warning?.task === id) tx.put('workloads', row.id, { ...row, limit_warning: null })
  const seconds = Math.max(0, Date.parse(tx.at) - Date.parse(task.suspension.since)) / 1000
  accountForSuspension(tx, task)
  tx.put('tasks', id, {
    ...task,
    ...(overdue && { overdue }),
    reason: null,
    resumed_at: tx.at,
    suspended_seconds: (task.suspended_seconds ?? 0) + seconds,
    suspension: { ...task.suspension, phase: 'resuming' },
  })
}

function restored(tx: Transaction, command: CommandOf<'task.restored'>): void {
  const task = taskOf(tx, command, 'resuming')
  const { id, server } = task
  tx.record('task.restored', { kind: 'task', id }, { id })
  // A server gets a full idle period, as after a start.
  put(tx, { ...task, suspension: null, ...(server && { server: { ...server, since: tx.at } }) })
}

function fallBack(tx: Transaction, command: CommandOf<'task.fall_back'>): void {
  const task = taskOf(tx, command, command.phase)
  const { fallback } = task.suspension
  const { code, text } = fallback.reason
  const { cause } = command
  const reason = { code, text: cause ? message('suspend.ended', { reason: text, cause }) : text }
  abandon(tx, task, { ...fallback, reason })
}

function abandon(tx: Transaction, task: TaskRow, eviction: Eviction): void {
  const { id } = task
  const { reason } = eviction
  tx.event('task.evicted', { kind: 'task', id }, message('task.evicted', { id, cause: reason.text }), reason)
  put(tx, { ...task, evict: { ...eviction, at: tx.at } })
}

export const suspensionRules: Rules<SuspensionCommand> = {
  'task.suspend': suspendReplica,
  'task.reserve': reserve,
  'task.suspended': suspended,
  'task.wake': wake,
  'task.restored': restored,
  'task.fall_back': fallBack,
  'node.suspend_test': (tx, { node, driver, failure }) =>
    tx.put('nodes', node, { ...tx.getOrThrow('nodes', node, 'node'), suspend_test: { driver, failure } }),
}
