import type { WorkloadRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { tasksOf } from './status.ts'

/** Writes a workload with a new owner or team. The cached totals of each follow only changes of tasks. */
export function replaceWorkload(tx: Transaction, row: WorkloadRow): void {
  const tasks = tasksOf(tx, row)
  for (const { id } of tasks) tx.delete('tasks', id)
  tx.put('workloads', row.id, row)
  for (const task of tasks) tx.restore('tasks', task.id, task)
}
