// Plans the workloads of compute clusters. Their engine finds the capacity, so only our order and limits apply here.
import { holdsResources, isFinal, type StoredReason } from '../../contract/index.ts'
import { message } from '../../contract/messages/cluster.ts'
import { tried } from '../state/apply.ts'
import type { CommandOf } from '../state/commands.ts'
import { workloadRefs } from '../state/core/references.ts'
import { tasksOn } from '../state/scheduling/allocations.ts'
import { sharesOf } from '../state/quotas/fair-share.ts'
import { waits } from '../state/tasks/gangs.ts'
import { overQuota } from '../state/quotas/quota.ts'
import { isSupervised, overTaskLimit, withoutAccess } from '../state/tasks/remote.ts'
import type { State, TaskRow } from '../state/state.ts'
import { gangsOf, type Workload, workloadOf } from '../state/workloads/queries.ts'
import { priorityOf } from './lanes.ts'
import { verdicts } from './pending-reasons.ts'
import type { Surroundings } from './surroundings.ts'
import { serversOf } from '../state/tasks/servers.ts'
import { overStorage } from '../state/storage/storage.ts'

/** The pending reason of a workload, or a command that places or adopts its tasks. */
export type RemoteStep = CommandOf<'workload.wait' | 'workload.place' | 'task.adopt'>

const tasksOf = (state: State, { tasks }: Workload) => tasks.flatMap((id) => state.tasks.get(id) ?? [])

/** Yields the adoptions that are due, and then the next step of each pending gang by priority, fair share and age. */
export function* planRemote(before: State, surroundings: Surroundings): Generator<RemoteStep, void> {
  const { now } = surroundings
  let state = before
  const active = activeInOrder(state, now)
  for (const workload of active)
    for (const from of lostSupervisors(state, surroundings, workload)) {
      const node = chooseSupervisor(state, surroundings)
      if (!node) break
      const step = { type: 'task.adopt', workload: workload.id, from, node } as const
      state = tried(state, step, now)
      yield step
    }
  const full = new Map<string | undefined, StoredReason>()
  for (const workload of active)
    for (const gang of pendingGangs(state, workload)) {
      const reason =
        obstacleOf(state, workload, gang, now) ??
        full.get(workload.cluster) ??
        overTaskLimit(state, workload, gang.length)
      // Smaller gangs must not keep a large one waiting forever.
      if (reason?.code === 'compute_full') full.set(workload.cluster, reason)
      const step = stepOf(workload, gang, reason ?? chooseSupervisor(state, surroundings) ?? noSupervisor)
      yield step
      if (step.type === 'workload.wait') break
      state = tried(state, step, now)
    }
}

const noSupervisor: StoredReason = { code: 'no_supervisor', text: message('pending.no_supervisor') }

/** `outcome` is the ID of the supervisor, or the reason to wait. */
function stepOf({ id }: Workload, gang: readonly TaskRow[], outcome: string | StoredReason): RemoteStep {
  if (typeof outcome !== 'string') return { type: 'workload.wait', id, reason: outcome }
  const where = { node: outcome, runtime: 'remote', gpus: [] } as const
  return {
    type: 'workload.place',
    id,
    placements: gang.map((task) => ({ task: task.id, attempt: task.attempt + 1, ...where })),
  }
}

function activeInOrder(state: State, now: number): Workload[] {
  const shares = sharesOf(state, now)
  return workloadRefs
    .find(state.workloads, 'remote:active')
    .flatMap(({ id, awaits }) => (awaits ? [] : (workloadOf(state, id) ?? [])))
    .map((workload) => ({
      workload,
      share: shares(`user:${workload.owner}`),
      at: Date.parse(workload.queued_at),
    }))
    .sort((a, b) => priorityOf(b.workload) - priorityOf(a.workload) || a.share - b.share || a.at - b.at)
    .map(({ workload }) => workload)
}

function lostSupervisors(state: State, { liveness }: Surroundings, workload: Workload): string[] {
  const ids = new Set(
    tasksOf(state, workload)
      .filter(isSupervised)
      .flatMap(({ node }) => node ?? []),
  )
  return [...ids].filter((id) => {
    const node = state.nodes.get(id)
    return !node || !!node.cordon?.drain || liveness(id) === 'unreachable'
  })
}

/** Returns the ready node that supervises the fewest tasks. A cordoned node is the last resort. */
function chooseSupervisor(state: State, { liveness, diskLow }: Surroundings): string | undefined {
  return [...serversOf(state).values()]
    .filter(({ id, cordon }) => !cordon?.drain && liveness(id) === 'ready' && !diskLow(id))
    .map(({ id, member, cordon }) => ({
      id,
      member,
      cordoned: Number(!!cordon),
      load: tasksOn(state, id).filter(isSupervised).length,
    }))
    .sort((a, b) => a.cordoned - b.cordoned || a.load - b.load || a.member - b.member)[0]?.id
}

const notBefore = (gang: readonly TaskRow[]) =>
  Math.max(...gang.map(({ not_before }) => (not_before ? Date.parse(not_before) : 0)))

/** The gangs that wait for a retry come last, so that they do not delay the rest of an array. */
function pendingGangs(state: State, workload: Workload): TaskRow[][] {
  if (workload.stop_requested) return []
  const open = tasksOf(state, workload).filter((task) => !isFinal(task.state))
  return gangsOf(workload, open)
    .filter((gang) => gang.length && gang.every(waits))
    .sort((a, b) => notBefore(a) - notBefore(b))
}

function obstacleOf(
  state: State,
  workload: Workload,
  gang: readonly TaskRow[],
  now: number,
): StoredReason | null {
  if (notBefore(gang) > now) return verdicts.notBefore(notBefore(gang)).reason(workload)
  const running = tasksOf(state, workload).filter((task) => holdsResources(task.state)).length
  if (running >= (workload.array_limit ?? Infinity)) return verdicts.arrayLimit(workload).reason(workload)
  return (
    withoutAccess(state, workload) ?? overQuota(state, workload, gang, now) ?? overStorage(state, workload.id)
  )
}
