import { holdsResources, type StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { NodeLiveness } from '../../cluster-interface/cluster.ts'
import type { CommandOf } from '../../state/commands.ts'
import { leaseSecondsOf } from '../../state/tasks/leases.ts'
import { hasBegun } from '../../state/tasks/loss.ts'
import type { State, TaskRow } from '../../state/state.ts'
import { workloadOf } from '../../state/workloads/queries.ts'
import { leaseLength } from '../../time/time-scale.ts'
import { isSuspended } from '../../state/tasks/suspended.ts'

/**
 * A safety margin on top of the lease and grace period. It covers clock drift (5% at the shortest usual lease) and a
 * response in flight.
 */
export const leaseMarginSeconds = 30

/** An attempt that is saving has done its work, so no loss policy gives it up sooner. It equals the default lease. */
const minSavingSeconds = 600

type Lost = CommandOf<'task.lost'>

/**
 * Returns commands for the tasks that are lost according to their loss policies. `unrenewed` returns for how many ms a node
 * has certainly not renewed its leases without this leader's knowledge.
 */
export function lossesDue(
  state: State,
  liveness: ReadonlyMap<string, NodeLiveness>,
  unrenewed: (node: string) => number,
): Lost[] {
  const unreachable = [...liveness].filter(
    ([, { liveness: life }]) => life === 'unreachable' || life === 'suspect',
  )
  if (!unreachable.length) return []
  const judged = new Map(unreachable)
  return [...state.tasks.values()].flatMap((task) => {
    const node = task.node === null ? undefined : judged.get(task.node)
    return node && holdsResources(task.state) ? (lossOf(state, task, node, unrenewed) ?? []) : []
  })
}

/** Returns whether a lost attempt could still continue, and so ends only when the planner replaces it. */
export function awaitsReplacement(state: State, lost: Lost): boolean {
  const task = state.tasks.get(lost.task)
  const row = task && state.workloads.get(task.workload)
  if (!row || lost.unstarted || task.evict || row.stop_requested) return false
  // A suspended session has no successor.
  if (task.suspension?.fallback.then === 'stop') return false
  // Replicas and builds have no work of a user to lose, and their controllers count on the loss.
  return lost.resumes !== undefined || row.kind === 'experiment'
}

function lossOf(
  state: State,
  task: TaskRow,
  { liveness, silent_ms }: NodeLiveness,
  unrenewed: (node: string) => number,
): Lost | undefined {
  const workload = workloadOf(state, task.workload)
  if (!workload || workload.cluster || silent_ms === null) return undefined
  const name = state.nodes.get(task.node ?? '')?.name ?? task.node ?? ''
  const lost = (how: 'unstarted' | 'replaced' | 'lease', unstarted = false): Lost => {
    const reason: StoredReason = { code: 'node_lost', text: message(`lost.${how}`, { node: name }) }
    const { id, attempt } = task
    return { type: 'task.lost', task: id, attempt, reason, ...(unstarted ? { unstarted } : {}) }
  }
  const unreachable = liveness === 'unreachable'
  if (task.saving && silent_ms < 1000 * leaseLength(minSavingSeconds)) return undefined
  if (unreachable && !hasBegun(task)) return lost('unstarted', true)
  // Only a placement thaws a suspended task, so one that is to end needs no lease.
  if (unreachable && isSuspended(task) && (task.evict ?? workload.stop_requested))
    return {
      ...lost('replaced'),
      reason: { code: 'node_lost', text: message('suspend.node_lost', { node: name }) },
    }
  if (unreachable && workload.loss_policy.kind === 'replace-now') return lost('replaced')
  const seconds = leaseSecondsOf(state, task)
  if (seconds === undefined) return undefined
  // Every node that knows the longer default of GPU jobs pauses a task at once, so that default adds no delay.
  const grace = state.workloads.get(workload.id)?.spec.grace_seconds ?? 10
  const over = 1000 * (leaseLength(seconds) + graceOf(task, grace) + leaseMarginSeconds)
  if (silent_ms < over || unrenewed(task.node ?? '') < over) return undefined
  return { ...lost('lease'), resumes: task.resumes ?? 0 }
}

/** Returns the longest grace period that the task's node may apply. */
const graceOf = (task: TaskRow, usual: number) => Math.max(usual, task.evict?.grace_seconds ?? 0)
