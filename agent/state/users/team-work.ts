import { isFinal } from '../../../contract/index.ts'
import type { Transaction } from '../core/transaction.ts'
import { workOf } from '../resources/rules.ts'
import { stop } from '../workloads/rules.ts'
import { resourceKey, workloadRefs } from '../core/references.ts'
import { lostVolumeReason } from '../volumes/team-volumes.ts'
import { liveVolumes } from '../volumes/queries.ts'

/** Stops the endpoints, schedules and workloads of a team that is being deleted. */
export function stopTeamWork(tx: Transaction, team: string): void {
  for (const row of tx.rows('resources'))
    if (row.team === team && workOf(row)?.isActive(row)) workOf(row)?.stop(tx, row)
  // A workload can end with its parent, so its state is read again.
  for (const { id, spec } of tx.rows('workloads'))
    if (spec.team === team && !isFinal(tx.getOrThrow('workloads', id, 'workload').state))
      stop(tx, { type: 'workload.stop', id })
}

/** Stops the workloads that mount a team volume which their owner has lost. Their outputs are saved as usual. */
export function stopFormerMembers(tx: Transaction): void {
  const ids = liveVolumes(tx.state)
    .filter(({ spec }) => spec.team_writable)
    .flatMap((row) => workloadRefs.find(tx.state.workloads, resourceKey(row)).map(({ id }) => id))
  for (const id of new Set(ids.sort())) {
    const workload = tx.getOrThrow('workloads', id, 'workload')
    const reason = lostVolumeReason(tx.state, workload)
    if (reason && !isFinal(workload.state)) stop(tx, { type: 'workload.stop', id, reason })
  }
}
