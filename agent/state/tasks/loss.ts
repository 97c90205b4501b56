import { holdsResources, ProblemError, type StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf, TaskReport } from '../commands.ts'
import type { TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { finish } from './attempts.ts'
import { endAttempt, requeueGang, retryOrFail } from './end-attempt.ts'
import { workloadFor } from './gangs.ts'
import { fenceVolumesOf } from '../volumes/volume-use.ts'

/** A task that crashes its node must not go on to crash every other node. */
const mostLosses = 5
const withinMs = 24 * 3600_000
/** The reported end reasons that are caused by the host. */
const hostEnds = ['engine_stopped', 'host_restarted'] as const
export const lossCodes: ReadonlySet<string> = new Set(['node_lost', 'node_down', 'node_removed', ...hostEnds])

export function taskLost(tx: Transaction, command: CommandOf<'task.lost'>): void {
  const task = tx.getOrThrow('tasks', command.task, 'task')
  if (command.attempt !== task.attempt || !holdsResources(task.state))
    throw new ProblemError('stale_attempt', `Attempt ${command.attempt} of ${task.id} has already ended.`)
  if (command.unstarted && hasBegun(task))
    throw new ProblemError('conflict', `${task.id} has started on its node in the meantime.`)
  if (command.resumes !== undefined && command.resumes !== (task.resumes ?? 0))
    throw new ProblemError('conflict', `${task.id} has been resumed on its node in the meantime.`)
  lose(tx, task, command.reason)
  if (hasBegun(task)) fenceVolumesOf(tx, task)
}

/** Returns whether a task may have started. A node announces each start through the log first. */
export const hasBegun = (task: TaskRow): boolean => task.state !== 'Starting' || task.token_sha256 !== null

/** Returns a reason if the reported end was caused by the node and not by the program. */
export function lossOf(tx: Transaction, { task, node, reason }: TaskReport): StoredReason | undefined {
  // A prune after a restart of Docker removes the container before the agent can see that it was stopped.
  const isRemoved = reason?.code === 'container_lost' && tx.get('tasks', task)?.runtime === 'docker'
  if (isRemoved) return { code: 'engine_stopped', text: reason.text }
  const code = hostEnds.find((one) => one === reason?.code)
  return code && { code, text: message(`lost.${code}`, { node: tx.get('nodes', node)?.name ?? node }) }
}

/** Ends an attempt that was lost through no fault of its own. Later reports about it are rejected as stale. */
export function lose(tx: Transaction, task: TaskRow, reason: StoredReason): void {
  const workload = workloadFor(tx, task)
  tx.event(
    'task.lost',
    { kind: 'task', id: task.id },
    message('task.lost', { id: task.id, cause: reason.text }),
    reason,
  )
  if (workload.stop_requested) return finish(tx, task, { state: 'Stopped', reason })
  if (task.evict ?? task.suspension) return endAttempt(tx, task, { state: 'Failed', reason })
  if (!hasBegun(task)) return requeueGang(tx, task, reason)
  if (workload.loss_policy.kind === 'hold') return retryOrFail(tx, task, workload, reason)
  const since = new Date(Date.parse(tx.at) - withinMs).toISOString()
  const recent = (task.past ?? []).filter(({ finished_at }) => finished_at > since)
  const losses = recent.filter((past) => lossCodes.has(past.reason?.code ?? '')).length + 1
  if (losses < mostLosses) return requeueGang(tx, task, reason)
  const text = message('lost.repeatedly', { cause: reason.text, count: losses })
  finish(tx, task, { state: 'Failed', reason: { ...reason, text } })
}

/** Marks all attempts on a node as lost, and returns their number. */
export function loseAllOn(tx: Transaction, node: string, reason: StoredReason): number {
  let count = 0
  for (const task of heldOn(tx, node)) {
    lose(tx, task, reason)
    count++
  }
  return count
}

/** Yields the tasks that hold resources on a node. Each row is read again, because the caller changes them. */
export function* heldOn(tx: Transaction, node: string): Generator<TaskRow> {
  for (const { id, node: at } of tx.rows('tasks')) {
    const task = at === node ? tx.get('tasks', id) : undefined
    if (task && task.node === node && task.runtime !== 'remote' && holdsResources(task.state)) yield task
  }
}
