// How the end of one rank affects the others of a distributed experiment.
import { type StoredReason, taskName } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { isDistributed } from '../../../contract/workload/distributed.ts'
import { frameworks } from '../../distributed/frameworks.ts'
import type { TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { evictPeers } from './eviction.ts'
import { tasksFor, workloadFor } from './gangs.ts'

/** Adds the rank and its node to the reason of a failure. A time limit is no failure of one rank. */
export function withRank(tx: Transaction, task: TaskRow, reason: StoredReason): StoredReason {
  const { rank } = task
  if (rank === undefined || reason.code === 'timeout' || workloadFor(tx, task).tasks.length < 2) return reason
  const node = workloadFor(tx, task).cluster ?? tx.get('nodes', task.node ?? '')?.name ?? task.node ?? ''
  return {
    ...reason,
    text: message('gang.failed_first', { rank, task: taskName(task), node, cause: reason.text }),
  }
}

/** Stops the ranks that only serve, such as parameter servers, if this rank's success completes the experiment. */
export function completeGang(tx: Transaction, task: TaskRow): void {
  const { type } = tx.getOrThrow('workloads', task.workload, 'workload').spec
  if (!isDistributed(type) || task.evict) return
  const workload = workloadFor(tx, task)
  const decisive = frameworks[type].decisive(tasksFor(tx, workload))
  if (
    !decisive.every(({ id, state, saving }) => id === task.id || state === 'Succeeded' || saving?.succeeded)
  )
    return
  const reason = { code: 'completed', text: message('gang.completed', { task: taskName(task) }) }
  evictPeers(tx, task, { cause: 'completed', reason, grace_seconds: workload.grace_seconds, then: 'stop' })
}
