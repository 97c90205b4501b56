import { holdsResources, ProblemError, type WorkloadSpec } from '../../../contract/index.ts'
import { checkSessionJob } from '../users/session-jobs.ts'
import type { Transaction } from '../core/transaction.ts'
import { userActorOf } from '../users/user-ids.ts'
import { checkQueue } from '../scheduling/admission.ts'
import { waits } from '../tasks/gangs.ts'
import { awaitKernels } from '../images/kernel-use.ts'
import { tasksOf } from './status.ts'
import { checkSubmission } from '../storage/storage.ts'
import { defaultsOf, useSpec } from './rules.ts'

/**
 * Gives an active job the spec that `changedSpec` has returned, and its pending tasks their new resources. Throws the
 * ProblemError that would refuse a new submission of the owner.
 */
export function changeSpec(tx: Transaction, id: string, spec: WorkloadSpec): void {
  const before = tx.getOrThrow('workloads', id, 'experiment')
  const { usual_limit_seconds: _, default_grace_seconds: __, awaits: ___, ...row } = before
  if (!userActorOf(tx.state, row.owner))
    throw new ProblemError('forbidden', `${row.name} cannot run: its owner is disabled or deleted.`)
  checkQueue(tx.state, spec)
  checkSubmission(tx.state, row.owner, spec)
  checkSessionJob(tx.state, tx.credentials.session, { owner: row.owner, spec })
  useSpec(tx, spec, row.owner)
  // A new default of the queue must not shorten the time limit of an array's running tasks.
  const keepsLimit =
    spec.queue === row.spec.queue && tasksOf(tx, row).some(({ state }) => holdsResources(state))
  const { usual_limit_seconds, ...grace } = defaultsOf(tx, { ...row, spec })
  const limit = keepsLimit ? before.usual_limit_seconds : usual_limit_seconds
  tx.put('workloads', id, { ...row, ...grace, ...(limit && { usual_limit_seconds: limit }), spec })
  for (const { gpu: _, ...task } of tasksOf(tx, row).filter(waits)) {
    const { resources = task.resources, gpu } = spec.roles[task.role] ?? {}
    tx.put('tasks', task.id, { ...task, resources, ...(gpu && { gpu }) })
  }
  awaitKernels(tx, { id })
}
