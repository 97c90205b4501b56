import { isFinal } from '../../../contract/index.ts'
import type { Transaction } from '../transaction.ts'
import { workOf } from './resources.ts'
import { stop } from './workloads.ts'

/** Stops the endpoints, schedules and workloads of a team that is being deleted. */
export function stopTeamWork(tx: Transaction, team: string): void {
  for (const row of tx.rows('resources'))
    if (row.team === team && workOf(row)?.isActive(row)) workOf(row)?.stop(tx, row)
  // A workload can end with its parent, so its state is read again.
  for (const { id, spec } of tx.rows('workloads'))
    if (spec.team === team && !isFinal(tx.getOrThrow('workloads', id, 'workload').state))
      stop(tx, { type: 'workload.stop', id })
}
