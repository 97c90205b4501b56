import { holdsResources, ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import type { Eviction, TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { peersOf, workloadFor } from './gangs.ts'
import { failGang } from '../workloads/status.ts'
import { holdsCompute } from '../scheduling/allocations.ts'

/** A later eviction replaces an earlier one only if its outcome is more severe. */
const weight: Record<Eviction['then'], number> = { queue: 0, stop: 1, fail: 2 }

/**
 * Evicts a task with its whole gang. Each node sees this in its replica, and stops its task with the given grace
 * period.
 */
export function evictGang(tx: Transaction, task: TaskRow, eviction: Omit<Eviction, 'at'>): void {
  for (const one of [task, ...peersOf(tx, task)]) evict(tx, one.id, { ...eviction, at: tx.at })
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
  if (task.evict && weight[task.evict.then] >= weight[eviction.then]) return
  // The gang is already being retried, so further failures in this attempt do not count.
  if (task.evict?.cause === 'retry' && eviction.then === 'fail') return
  tx.put('tasks', id, { ...task, evict: eviction })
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
    if (!holdsCompute(task)) continue
    const { grace_seconds = workloadFor(tx, task).grace_seconds } = eviction
    evictGang(tx, task, { ...eviction, grace_seconds })
    any = true
  }
  if (any) failGang(tx, id)
}
