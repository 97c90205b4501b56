// Tasks that run on a compute cluster. Their `node` only supervises them.
import { holdsResources, limits, ProblemError, type StoredReason } from '../../../contract/index.ts'
import { message, render } from '../../../contract/messages/cluster.ts'
import type { CommandOf, Placement } from '../commands.ts'
import { usableCompute } from '../scheduling/computes.ts'
import type { State, TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { userActorOf } from '../users/user-ids.ts'
import type { Workload } from '../workloads/queries.ts'
import { allocationsOf } from '../scheduling/allocations.ts'
import { noticeDrained } from '../nodes/drained.ts'

/** Returns why the owner cannot start work on the workload's compute cluster, or null. */
export function withoutAccess(state: State, { cluster = '', owner }: Workload): StoredReason | null {
  if (usableCompute(state, userActorOf(state, owner), cluster)) return null
  return { code: 'compute_denied', text: message('pending.compute_denied', { cluster, owner }) }
}

/** Returns a reason if `more` tasks would exceed the limit of the workload's compute cluster. */
export function overTaskLimit(state: State, { cluster = '' }: Workload, more: number): StoredReason | null {
  let count = more
  for (const [id, { tasks }] of allocationsOf(state).byWorkload)
    if (state.workloads.get(id)?.spec.cluster === cluster) count += tasks
  if (count <= limits.remoteTasks) return null
  return {
    code: 'compute_full',
    text: message('pending.compute_full', { cluster, limit: limits.remoteTasks }),
  }
}

/** Throws ProblemError unless the placements give remote tasks to one supervisor. */
export function checkRemotePlacement(
  tx: Transaction,
  workload: Workload,
  placements: readonly Placement[],
): void {
  const reason = withoutAccess(tx.state, workload) ?? overTaskLimit(tx.state, workload, placements.length)
  if (reason) throw new ProblemError('conflict', render(reason.text))
  const { id } = supervisor(tx, placements[0]?.node ?? '')
  for (const { task, attempt, node, runtime, gpus } of placements) {
    if (node !== id || runtime !== 'remote' || gpus.length)
      throw new ProblemError('conflict', `${task} needs the remote runtime and the supervisor of its gang.`)
    if (attempt !== tx.getOrThrow('tasks', task, 'task').attempt + 1)
      throw new ProblemError('stale_attempt', `Attempt ${attempt} is not the next attempt of ${task}.`)
  }
}

function supervisor(tx: Transaction, id: string) {
  const node = tx.getOrThrow('nodes', id, 'node')
  if (node.cordon?.drain) throw new ProblemError('conflict', `Node ${node.name} is being drained.`)
  return node
}

export const isSupervised = ({ runtime, state }: TaskRow): boolean =>
  runtime === 'remote' && holdsResources(state)

/** Gives the remote tasks of a workload another supervisor. Their attempts continue. */
export function adopt(tx: Transaction, { workload, from, node }: CommandOf<'task.adopt'>): void {
  const { name } = supervisor(tx, node)
  const tasks = tx
    .getOrThrow('workloads', workload, 'workload')
    .tasks.map((id) => tx.getOrThrow('tasks', id, 'task'))
    .filter((task) => task.node === from && isSupervised(task))
  if (!tasks.length) throw new ProblemError('conflict', `${from} supervises no task of ${workload}.`)
  for (const task of tasks) {
    const { id } = task
    tx.put('tasks', id, { ...task, node, boot_id: null })
    tx.record('task.adopted', { kind: 'task', id }, { id, node: name })
  }
  noticeDrained(tx, from)
}
