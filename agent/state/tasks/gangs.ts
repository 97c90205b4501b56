import { holdsResources, isFinal } from '../../../contract/index.ts'
import type { TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { gangsOf, type Workload, workloadOf } from '../workloads/queries.ts'

/** Returns whether a task is pending: neither placed nor finished. */
export const waits = (task: Pick<TaskRow, 'state'>): boolean =>
  !isFinal(task.state) && !holdsResources(task.state)

/** The workload a task belongs to. */
export function workloadFor(tx: Transaction, task: Pick<TaskRow, 'workload'>): Workload {
  const workload = workloadOf(tx.state, task.workload)
  if (!workload) throw new Error(`Workload ${task.workload} of a task not found.`)
  return workload
}

export function tasksFor(tx: Transaction, workload: Workload): TaskRow[] {
  return workload.tasks.map((id) => tx.getOrThrow('tasks', id, 'task'))
}

/** Returns the other tasks of a task's gang. A task of an array has none. */
export function peersOf(tx: Transaction, task: TaskRow): TaskRow[] {
  const workload = workloadFor(tx, task)
  // This must group tasks in the same way as placement does.
  const gang = gangsOf(workload, tasksFor(tx, workload)).find((tasks) =>
    tasks.some(({ id }) => id === task.id),
  )
  return (gang ?? []).filter(({ id }) => id !== task.id)
}
