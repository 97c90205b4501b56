import { holdsResources, isFinal, ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { listed } from '../../../contract/messages/format.ts'
import { dependantsOfResource, wouldBreak } from './dependants.ts'
import type { ResourceRow, WorkloadRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { hasProcesses } from '../scheduling/allocations.ts'
import { evictGang } from '../tasks/eviction.ts'
import { workloadFor } from '../tasks/gangs.ts'
import { failGang, taskEvent, tasksOf } from '../workloads/status.ts'

/**
 * Fails the work that needs a deleted object. Running tasks get their grace period, and their files are saved. A
 * pipeline or sweep starts nothing more, because the object's name could now mean another one.
 */
export function failDependants(
  tx: Transaction,
  workloads: readonly WorkloadRow[],
  { kind, id }: { kind: string; id: string },
): void {
  const reason = {
    code: 'dependency_deleted',
    text: message('end.dependency_deleted', { who: tx.who, kind, id }),
  }
  for (const workload of workloads) {
    if (isFinal(workload.state) || workload.stop_requested) continue
    const { flow } = workload
    if (flow) tx.put('workloads', workload.id, { ...workload, flow: { blocked: reason, ...flow } })
    for (const task of tasksOf(tx, workload)) {
      if (hasProcesses(task)) {
        const { grace_seconds } = workloadFor(tx, task)
        evictGang(tx, task, { cause: 'dependency_deleted', reason, grace_seconds, then: 'fail' })
      } else if (!isFinal(task.state) && !holdsResources(task.state)) {
        tx.put('tasks', task.id, { ...task, state: 'Failed', reason, finished_at: tx.at })
        taskEvent(tx, task, 'Failed', reason)
      }
    }
    failGang(tx, workload.id)
  }
}

/** With `force`, fails the dependants of a resource or model version. Otherwise throws ProblemError `conflict` if it has any. */
export function settleDependants(tx: Transaction, row: ResourceRow, force = false, version?: number): void {
  const { workloads, resources } = dependantsOfResource(tx.state, row, version)
  const id = version === undefined ? row.id : `${row.id}@${version}`
  if (force)
    return failDependants(
      tx,
      workloads.filter((one) => wouldBreak(row, one)),
      { kind: row.kind, id },
    )
  checkNoDependants(tx, row, [...resources, ...workloads], id)
}

/** Throws ProblemError `conflict` if one of `dependants` would break without the resource. */
export function checkNoDependants(
  tx: Transaction,
  row: ResourceRow,
  dependants: readonly (ResourceRow | WorkloadRow)[],
  id = row.id,
): void {
  const names = dependants
    .filter((one) => wouldBreak(row, one))
    .map((one) => (one.owner === tx.who ? `${one.kind} ${one.id}` : `${one.kind} of ${one.owner}`))
  if (names.length)
    throw new ProblemError('conflict', `The ${row.kind} ${id} is in use by: ${listed(names, 5)}.`, {
      hint: 'Stop, change or delete those first.',
    })
}
