import { isFinal, type WorkloadSpec } from '../../../../contract/index.ts'
import { isInActiveFlow } from '../../../state/flows.ts'
import { tasksOf } from '../../../state/rules/status.ts'
import type { State, WorkloadRow } from '../../../state/state.ts'
import type { Transaction } from '../../../state/transaction.ts'

/** An active experiment stays, because its tasks have the secrets, volumes and token of its owner. */
export const isMovable = (state: State, row: WorkloadRow): boolean =>
  isFinal(row.state) && !row.trashed && !isInActiveFlow(state, row)

export const withTeam = ({ team: _, ...spec }: WorkloadSpec, team: string | null): WorkloadSpec =>
  team === null ? spec : { ...spec, team }

/** Writes a workload with a new owner. The cached totals of each owner follow only changes of tasks. */
export function replaceWorkload(tx: Transaction, row: WorkloadRow): void {
  const tasks = tasksOf(tx, row)
  for (const { id } of tasks) tx.delete('tasks', id)
  tx.put('workloads', row.id, row)
  for (const task of tasks) tx.restore('tasks', task.id, task)
}
