import { retryDelay } from '../../../contract/api/retry-delay.ts'
import type { StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { TaskReport } from '../commands.ts'
import type { TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import type { Workload } from '../workloads/queries.ts'
import { type End, finish, requeue } from './attempts.ts'
import { evictPeers } from './eviction.ts'
import { peersOf, workloadFor } from './gangs.ts'
import { completeGang, withRank } from './ranks.ts'
import { lostVolumeReason } from '../volumes/team-volumes.ts'

/** A retry would fail in the same way. For example, files that filled the disk are restored to /output. */
const notRetried = new Set([
  'timeout',
  'code_invalid',
  'idle',
  'disk_exceeded',
  'volume_full',
  'outputs_lost',
  'dependency_deleted',
])

/** The node stopped the task so that it can run again. This does not use a retry. */
const stoppedByNode = new Set(['lease_expired', 'host_shutdown'])

/** Handles the end of an attempt: the task finishes, or is queued again with its gang. */
export function endAttempt(tx: Transaction, task: TaskRow, end: End): void {
  const workload = workloadFor(tx, task)
  if (workload.stop_requested) {
    // The node does not know why it was asked to stop the task.
    const reason = lostVolumeReason(tx.state, tx.getOrThrow('workloads', task.workload, 'workload'))
    return finish(tx, task, reason && end.state === 'Stopped' ? { ...end, reason } : end)
  }
  const evict = task.evict ?? task.suspension?.fallback
  if (evict?.cause === 'completed') return finish(tx, task, { state: 'Succeeded', reason: evict.reason })
  if (end.state === 'Succeeded') completeGang(tx, task)
  if (end.state === 'Succeeded')
    return workload.restart === 'always' && evict?.then !== 'stop'
      ? restart(tx, task, workload)
      : finish(tx, task, end)
  if (evict?.then === 'queue') return requeue(tx, task, evict.reason)
  if (evict?.then === 'stop') return finish(tx, task, { state: 'Stopped', reason: evict.reason })
  if (evict) return retryOrFail(tx, task, workload, evict.reason)
  if (end.reason && stoppedByNode.has(end.reason.code)) return requeueGang(tx, task, end.reason)
  if (end.state === 'Failed')
    return retryOrFail(tx, task, workload, withRank(tx, task, end.reason ?? unexplained))
  finish(tx, task, end)
}

const unexplained: StoredReason = { code: 'failed', text: message('end.unknown') }

/**
 * Stops the peers of a rank as soon as its command has ended. Its final report comes only after its outputs are saved,
 * and by then the peers would have failed too.
 */
export function rankExited(tx: Transaction, task: TaskRow, { state, reason, finished_at }: TaskReport): void {
  const workload = workloadFor(tx, task)
  if (workload.stop_requested || task.evict || stoppedByNode.has(reason?.code ?? '')) return
  if (state === 'Succeeded') return completeGang(tx, task)
  if (state !== 'Failed') return
  const { text } = withRank(tx, task, reason ?? unexplained)
  const { retried } = nextTry(tx, { ...task, finished_at: finished_at ?? null }, workload)
  const next = isRetried(workload, retried, reason ?? unexplained)
    ? ({ cause: 'retry', reason: { code: 'peer_retried', text }, then: 'queue' } as const)
    : ({ cause: 'peer_failed', reason: { code: 'peer_failed', text }, then: 'stop' } as const)
  evictPeers(tx, task, { ...next, grace_seconds: workload.grace_seconds })
}

/** An obstacle that keeps appearing just before the start must not requeue a task forever. */
const mostRequeues = 5

/** Requeues a gang, without using a retry, because a node could not start one of its tasks just now. */
export function requeueUnstarted(tx: Transaction, task: TaskRow, reason: StoredReason): void {
  const inARow = (task.past ?? []).slice(-mostRequeues).filter((past) => past.reason?.code === reason.code)
  if (workloadFor(tx, task).stop_requested || task.evict || inARow.length === mostRequeues)
    endAttempt(tx, task, { state: 'Failed', reason })
  else requeueGang(tx, task, reason)
}

function isRetried({ retries, restart }: Workload, retried: number, { code }: StoredReason) {
  // A job would continue from checkpoints that it has computed from the damaged input.
  if (code === 'input_damaged' && restart === 'never') return false
  // The script ran to its end, so a retry would repeat its other work and miss the same command.
  if (code === 'step_not_run') return false
  return retried <= retries.limit && !notRetried.has(code)
}

/** Retries a failed task with its gang, or fails it if no retries are left. A gang's failure counts once. */
export function retryOrFail(tx: Transaction, task: TaskRow, workload: Workload, reason: StoredReason): void {
  const { limit } = workload.retries
  const { retried, not_before, pause } = nextTry(tx, task, workload)
  if (!isRetried(workload, retried, reason)) return finish(tx, task, { state: 'Failed', reason })
  const text = message('end.retry', {
    cause: reason.text,
    seconds: pause,
    retry: retried,
    limit: limit === Infinity ? null : limit,
  })
  requeueGang(tx, { ...task, retried, not_before }, { code: 'retry', text }, reason)
}

/** Requeues a successful task whose restart policy keeps it running. */
function restart(tx: Transaction, task: TaskRow, workload: Workload): void {
  const { retried, not_before, pause } = nextTry(tx, task, workload)
  const reason = { code: 'restarted', text: message('end.restart', { seconds: pause }) }
  // A successful exit does not count against a retry limit.
  const counted = workload.retries.limit === Infinity ? retried : retried - 1
  requeue(tx, { ...task, state: 'Succeeded', retried: counted, not_before }, reason)
}

/** With a restart policy, an attempt that runs this long resets the retry count and back-off. */
const ranWellMs = 10 * 60_000

function nextTry(tx: Transaction, task: TaskRow, workload: Workload) {
  const end = Date.parse(task.finished_at ?? tx.at)
  const ranWell = task.started_at !== null && end - Date.parse(task.started_at) >= ranWellMs
  const before = workload.restart !== 'never' && ranWell ? 0 : (task.retried ?? 0)
  const pause = pauseAfter(workload, before)
  return {
    retried: before + 1,
    not_before: new Date(Date.parse(tx.at) + pause * 1000).toISOString(),
    pause,
  }
}

/** Returns the retry delay in seconds after `before` failures. */
function pauseAfter({ retries: { backoff_seconds, max_backoff_seconds } }: Workload, before: number): number {
  const longest = Math.max(backoff_seconds, max_backoff_seconds)
  return retryDelay(before, { first: backoff_seconds, longest })
}

/** Limits a retry delay, which was computed on the reporting node's clock, to its maximum on the leader's clock. */
export function boundedPause(
  tx: Transaction,
  workload: Workload,
  task: TaskRow,
): Pick<TaskRow, 'not_before'> {
  if (!task.not_before) return {}
  const latest = new Date(Date.parse(tx.at) + pauseAfter(workload, task.retried ?? 0) * 1000).toISOString()
  return task.not_before > latest ? { not_before: latest } : {}
}

/** Queues a task again, and evicts the rest of its gang with the same retry delay. */
export function requeueGang(
  tx: Transaction,
  task: TaskRow,
  reason: StoredReason,
  failure?: StoredReason,
): void {
  for (const peer of peersOf(tx, task))
    if (peer.state !== 'Succeeded' || peer.rank !== undefined)
      tx.put('tasks', peer.id, {
        ...peer,
        ...(task.retried === undefined ? {} : { retried: task.retried }),
        not_before: task.not_before ?? null,
        // The gang's failure has been counted, so its peers are requeued instead of failed.
        ...(peer.evict?.then === 'fail' && { evict: { ...peer.evict, cause: 'retry', then: 'queue' } }),
      })
  const { grace_seconds } = workloadFor(tx, task)
  const why: StoredReason = {
    code: 'peer_retried',
    text: message('end.peer_retried', { id: task.id, cause: reason.text }),
  }
  evictPeers(tx, task, { cause: 'retry', reason: why, grace_seconds, then: 'queue' })
  requeue(tx, task, reason, failure)
}
