import { holdsResources, ProblemError, type StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import type { Eviction, TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { peersOf, workloadFor } from './gangs.ts'
import { failGang } from '../workloads/status.ts'
import { hasProcesses } from '../scheduling/allocations.ts'
import { canSuspend } from './suspended.ts'

/** A later eviction replaces an earlier one only if its outcome is more severe. */
const weight: Record<Eviction['then'], number> = { queue: 0, stop: 1, fail: 2 }

/**
 * Evicts a task with its whole gang. Each node sees this in its replica, and stops its task with the given grace
 * period.
 */
export function evictGang(tx: Transaction, task: TaskRow, eviction: Omit<Eviction, 'at'>): void {
  for (const one of [task, ...peersOf(tx, task)]) evict(tx, one.id, { ...eviction, at: tx.at })
}

/** Asks the node to suspend a task instead of this eviction. Returns false, and changes nothing, if it cannot. */
export function suspendInstead(tx: Transaction, task: TaskRow, eviction: Omit<Eviction, 'at'>): boolean {
  if (!canSuspend(tx.state, task)) return false
  const fallback = { ...eviction, at: tx.at }
  tx.put('tasks', task.id, {
    ...task,
    evict: { ...fallback, suspend: true },
    suspension: {
      phase: 'suspending',
      fallback,
      since: tx.at,
      wanted: eviction.then === 'queue',
      gpu: task.gpus[0] ?? '',
      memory: 0,
      gpu_memory: 0,
      pids: [],
    },
  })
  failGang(tx, task.workload)
  return true
}

/** Like `suspendInstead`, for an idle session or replica that would be stopped for this reason. */
export function suspendIdle(tx: Transaction, task: TaskRow, reason: StoredReason): boolean {
  const { grace_seconds } = workloadFor(tx, task)
  return suspendInstead(tx, task, { cause: 'idle', reason, grace_seconds, then: 'stop' })
}

/** Evicts the rest of the gang of a task that has ended. */
export function evictPeers(tx: Transaction, task: TaskRow, eviction: Omit<Eviction, 'at'>): void {
  for (const peer of peersOf(tx, task)) evict(tx, peer.id, { ...eviction, at: tx.at })
}

function evict(tx: Transaction, id: string, eviction: Eviction): void {
  const task = tx.getOrThrow('tasks', id, 'task')
  if (!holdsResources(task.state)) return
  // A completed rank succeeds even if it is lost, but this one has results to store first.
  if (task.saving?.succeeded && eviction.cause === 'completed') return
  if (task.evict && !task.evict.suspend && weight[task.evict.then] >= weight[eviction.then]) return
  // The gang is already being retried, so further failures in this attempt do not count.
  if (task.evict?.cause === 'retry' && eviction.then === 'fail') return
  // Without its suspension, an idle task would have been stopped, so it is not queued again.
  const isIdle = eviction.then === 'queue' && task.suspension?.fallback.then === 'stop'
  tx.put('tasks', id, { ...task, evict: isIdle ? { ...eviction, then: 'stop' } : eviction })
  tx.event(
    'task.evicted',
    { kind: 'task', id },
    message('task.evicted', { id, cause: eviction.reason.text }),
    eviction.reason,
  )
}

export function evictTasks(tx: Transaction, { id, tasks, eviction }: CommandOf<'workload.evict'>): void {
  let any = false
  for (const name of tasks) {
    const task = tx.getOrThrow('tasks', name, 'task')
    if (task.workload !== id) throw new ProblemError('conflict', `${name} is not a task of ${id}.`)
    if (!hasProcesses(task)) continue
    const { grace_seconds = workloadFor(tx, task).grace_seconds } = eviction
    evictGang(tx, task, { ...eviction, grace_seconds })
    any = true
  }
  if (any) failGang(tx, id)
}
