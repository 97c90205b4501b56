// Holds a job back until the jobs that it waits for have ended. The controller in api/workloads/after.ts ends the wait.
import { isFinal, ProblemError, type StoredReason } from '../../../contract/index.ts'
import { awaitedBy } from './awaited.ts'
import { waitingReason } from './wait-reasons.ts'
import type { CommandOf } from '../commands.ts'
import type { WorkloadRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { pinOutputs, uploadBehind } from './resume.ts'
import { waits } from '../tasks/gangs.ts'
import { tasksOf, updateStatus } from './status.ts'

/** Begins the wait of a new or retried workload, or updates its pending reason. A wait that is over never begins again. */
export function awaitJobs(tx: Transaction, { id }: { id: string }): void {
  const row = tx.getOrThrow('workloads', id, 'workload')
  if (row.awaits_jobs === false || row.stop_requested || isFinal(row.state)) return
  if (awaitedBy(row.spec).length) setPending(tx, { ...row, awaits_jobs: true }, waitingReason(tx.state, row))
}

/** Queues or fails a waiting workload. Throws ProblemError `conflict` if the decision is out of date. */
export function endWait(tx: Transaction, { id, seen, result }: CommandOf<'workload.end_wait'>): void {
  const row = tx.getOrThrow('workloads', id, 'workload')
  if (!row.awaits_jobs || row.stop_requested || isFinal(row.state)) return
  if (seen.some(([job, version]) => (tx.get('workloads', job)?.resource_version ?? version) !== version))
    throw new ProblemError('conflict', `A job that ${row.name} waits for has just changed.`)
  if ('failure' in result) return fail(tx, row, result.failure)
  const spec = { ...row.spec, ...result.pinned }
  const { resume } = spec
  if (resume && !isFinal(tx.getOrThrow('workloads', resume, 'experiment').state)) {
    // A link of a chain was stopped, so the job now waits for the one before it.
    tx.put('workloads', id, { ...row, spec: { ...row.spec, resume } })
    return awaitJobs(tx, { id })
  }
  const failure = resume && pinOutputs(tx, row, resume)
  if (failure) return fail(tx, row, failure)
  const upload = resume && uploadBehind(tx.state, tx.getOrThrow('workloads', resume, 'experiment'))
  const resumed = resume && {
    resumed_at: tx.at,
    ...(upload && { resumed_upload: upload }),
    resume_notes: result.resume_notes ?? [],
  }
  setPending(tx, { ...row, ...resumed, spec, awaits_jobs: false, queued_at: tx.at }, null)
}

/** The reason of a package build stays, because clients follow that build. */
function setPending(tx: Transaction, row: WorkloadRow, reason: StoredReason | null): void {
  if (row.awaits) return tx.put('workloads', row.id, row)
  for (const task of tasksOf(tx, row).filter(waits))
    tx.put('tasks', task.id, { ...task, state: 'Queued', reason })
  tx.put('workloads', row.id, { ...row, reason, ...(row.flow && flowStatus(tx, row)) })
  updateStatus(tx, row.id)
}

/** A pipeline or sweep has no tasks from which its state could follow. */
function flowStatus(tx: Transaction, row: WorkloadRow): Pick<WorkloadRow, 'state' | 'started_at'> {
  return row.awaits_jobs
    ? { state: 'Queued', started_at: row.flow?.children ? row.started_at : null }
    : { state: 'Running', started_at: row.started_at ?? tx.at }
}

/** `awaits_jobs` stays set, so that a retry waits again. */
function fail(tx: Transaction, row: WorkloadRow, reason: StoredReason): void {
  if (row.flow) return tx.put('workloads', row.id, { ...row, flow: { blocked: reason, ...row.flow } })
  for (const task of tasksOf(tx, row).filter(waits))
    tx.put('tasks', task.id, { ...task, state: 'Failed', reason, finished_at: tx.at })
  updateStatus(tx, row.id)
}
