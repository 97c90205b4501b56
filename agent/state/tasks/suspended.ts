// Queries about suspension. A suspended task stays `Running`. See docs/design/scheduling.md#suspension.
import type { Gpu, StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { memoize } from '../core/memoize.ts'
import { settingOf } from '../settings/config.ts'
import type { NodeRow, State, TaskRow } from '../state.ts'
import type { Message } from '../../../contract/messages/catalog.ts'

/** Idle work that has been suspended for this long is stopped. */
export const longestSuspensionMs = 24 * 3600_000

/** Whether a task is frozen, and has released its GPU and CPUs. */
export const isSuspended = ({ suspension }: Pick<TaskRow, 'suspension'>): boolean =>
  suspension?.phase === 'suspended'

/** Whether a suspension has been given up, so that the node stops the task. */
export const isAbandoned = ({ suspension, evict }: TaskRow): boolean =>
  !!suspension && !!evict && !evict.suspend

export const wantsGpu = (task: TaskRow): boolean =>
  isSuspended(task) && !!task.suspension?.wanted && !task.evict && !task.saving

/** Returns since when a task has held its CPUs and GPUs without a break, or null if it does not. */
export const runningSince = (task: TaskRow): string | null =>
  isSuspended(task) ? null : (task.resumed_at ?? task.started_at)

/** Returns from when (ms) the time limit of an attempt counts, or NaN if it has not started or stands still. */
export const limitCountsFrom = (task: TaskRow): number =>
  isSuspended(task) ? NaN : Date.parse(task.started_at ?? '') + 1000 * (task.suspended_seconds ?? 0)

/**
 * Returns a task that waits for its GPU as a pending one, which asks for what it does not hold. Other tasks are returned
 * unchanged. The result must not be written to the state.
 */
export const pendingPart = (task: TaskRow): TaskRow => (wantsGpu(task) ? asPending(task) : task)

const asPending = memoize((task: TaskRow): TaskRow => {
  const { memory = 0, since = '' } = task.suspension ?? {}
  return {
    ...task,
    state: 'Queued',
    started_at: null,
    resources: { ...task.resources, memory: Math.max(0, task.resources.memory - memory), disk: 0 },
    // Aging counts from the end of the last run.
    past: [...(task.past ?? []), { ...task, finished_at: since }],
  }
})

/** Returns the attempt that a placement of a pending task names. A suspended task continues its own. */
export const nextAttempt = ({ attempt, suspension }: TaskRow): number => (suspension ? attempt : attempt + 1)

export const isSuspendable = (gpu: Gpu): boolean => gpu.vendor === 'nvidia' && !gpu.mig && !gpu.mig_mode

/** Returns whether a node suspends tasks (the code `suspends`), or why not. Returns undefined without a suitable GPU. */
export function suspensionOn(
  state: State,
  { inventory, suspend_test: test }: NodeRow,
): StoredReason | undefined {
  const { driver } = inventory?.gpus?.find(isSuspendable) ?? {}
  if (!driver) return undefined
  // Containers that see only some GPUs need 580.
  const needed = inventory?.arch === 'arm64' ? 595 : 580
  if (settingOf(state, 'suspend') === 'off') return { code: 'off', text: message('suspend.off') }
  if (Number.parseInt(driver) < needed)
    return { code: 'old_driver', text: message('suspend.node_old_driver', { driver, needed }) }
  if (test?.driver !== driver) return { code: 'untested', text: message('suspend.node_untested') }
  return test.failure
    ? { code: 'failed', text: message('suspend.node_failed', { cause: test.failure }) }
    : { code: 'suspends', text: message('suspend.node_passed', { driver }) }
}

export function canSuspend(state: State, task: TaskRow): boolean {
  const row = state.workloads.get(task.workload)
  const node = state.nodes.get(task.node ?? '')
  if (!row || !node || task.state !== 'Running' || task.runtime !== 'docker') return false
  if (row.stop_requested || task.saving || task.evict || task.suspension || node.cordon) return false
  const hasPeers = !row.spec.array && row.tasks.length > 1
  if (hasPeers || row.spec.interactive || task.gpus.length !== 1) return false
  const gpu = node.inventory?.gpus.find(({ uuid }) => uuid === task.gpus[0])
  return !!gpu && isSuspendable(gpu) && suspensionOn(state, node)?.code === 'suspends'
}

export const suspensionText = (task: TaskRow): Message => shownReason(task)?.text ?? message('suspend.idle')

/** Returns the reason that users see for a task: the state of its suspension, if it has one. */
export function shownReason(task: TaskRow): StoredReason | null {
  const { suspension, reason } = task
  if (!suspension || task.saving) return reason
  if (isAbandoned(task)) return task.evict?.reason ?? reason
  if (suspension.phase === 'suspending') return { code: 'suspending', text: message('suspend.saving') }
  if (suspension.phase === 'resuming') return { code: 'resuming', text: message('suspend.restoring') }
  // A suspended task resumes only on its own GPU, so shortages on other nodes are left out.
  const cause = reason && reason.code !== 'no_room' ? reason.text : null
  return suspension.wanted
    ? { code: 'awaits_gpu', text: message('suspend.waiting', { cause }) }
    : { code: 'suspended', text: message('suspend.idle') }
}
