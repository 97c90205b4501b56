import { isFinal, ProblemError, workloadState } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import { tasksToRetry } from './retry-checks.ts'
import type { WorkloadRow } from '../state.ts'
import { trailOf } from '../users/token-trail.ts'
import type { Transaction } from '../core/transaction.ts'
import { awaitJobs } from './after.ts'
import { reopen } from '../tasks/attempts.ts'
import { changeSpec } from './changes.ts'
import { replayOf } from '../core/idempotency.ts'
import { bytesOfRow, checkActive, sizeOfSpec } from './limits.ts'
import { tasksOf, workloadEvent } from './status.ts'
import { withQuotaTeam } from '../quotas/quota-team.ts'

/** Queues the unfinished tasks of a job again, as of now. Their next attempts start from their saved files. */
export function retryJob(tx: Transaction, command: CommandOf<'workload.retry_job'>): void {
  const { id, force, idempotency } = command
  if (replayOf(tx, idempotency, id) !== undefined) return
  const row = tx.getOrThrow('workloads', id, 'experiment')
  const hasEnded = isFinal(row.state)
  // The time limit of an active array may just have been extended.
  const spec = hasEnded ? command.spec : row.spec
  const tasks = tasksToRetry(tx.state, row, spec, force)
  if (row.finished_at !== command.finished_at)
    throw new ProblemError('conflict', `${row.name} has just ended or been retried.`, { hint: 'Try again.' })
  if (hasEnded) checkActive(tx.state, row.owner, { ...sizeOfSpec(spec), bytes: bytesOfRow(row) })
  const text = message('flow.retried', { who: tx.who, name: row.name })
  workloadEvent(tx, row, 'retried', text)
  for (const task of tasks) reopen(tx, task, { code: 'retried', text })
  // The nodes would delete the new logs and metrics of a task that is marked as expired.
  for (const { expired, ...task } of tasksOf(tx, row)) if (expired) tx.put('tasks', task.id, task)
  const states = tasksOf(tx, row).map(({ state }) => state)
  tx.put('workloads', id, {
    ...(hasEnded ? withQuotaTeam(tx.state, reopened(row)) : row),
    ...trailOf(tx, row.via),
    state: workloadState(states, !!spec.array),
    queued_at: tx.at,
  })
  changeSpec(tx, id, spec)
  awaitJobs(tx, { id })
}

function reopened({
  kill_requested: _,
  preempted: __,
  limit_warning: ___,
  ...row
}: WorkloadRow): WorkloadRow {
  return { ...row, reason: null, stop_requested: false, started_at: null, finished_at: null }
}
