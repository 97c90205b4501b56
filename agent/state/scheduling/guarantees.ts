import type { QuotaRow, State, TaskRow } from '../state.ts'
import { type Workload, workloadOf } from '../workloads/queries.ts'
import { allocationsOf, heldBy, type Use, usageOf } from './allocations.ts'
import { askOf } from '../quotas/quota.ts'
import { quotaOf } from '../quotas/fair-share.ts'
import { gpusOf, subjectsOf } from '../quotas/billing.ts'

type Tables = Pick<State, 'quotas' | 'tasks' | 'workloads'>

/** A guarantee is for the GPUs of our own nodes. */
const localGpus = (state: Tables, subject: string, { gpu }: Use) => gpu - heldBy(state, subject).remoteGpu

const guaranteedOf = (quota: QuotaRow | undefined) => quota?.guaranteed_gpu ?? 0

/** Returns whether the workload's user or team would stay within its guarantee with `gpus` more. */
export function isGuaranteed(
  state: Tables,
  workload: Pick<Workload, 'owner' | 'quota_team'>,
  gpus: number,
  useOf: (subject: string) => Use,
): boolean {
  return subjectsOf(workload).some((subject) => {
    const guaranteed = guaranteedOf(quotaOf(state, subject))
    return guaranteed > 0 && localGpus(state, subject, useOf(subject)) + gpus <= guaranteed
  })
}

/** Returns whether the workload's user and team still have their guarantees after losing the GPUs in `lost`. */
export function isBorrowed(
  state: Tables,
  workload: Pick<Workload, 'owner' | 'quota_team'>,
  lost: (subject: string) => number,
  useOf: (subject: string) => Use,
): boolean {
  return subjectsOf(workload).every((subject) => {
    const guaranteed = guaranteedOf(quotaOf(state, subject))
    return guaranteed === 0 || localGpus(state, subject, useOf(subject)) - lost(subject) >= guaranteed
  })
}

/**
 * Returns whether two workloads have the same team or, if `a` has no team, the same owner. They never borrow from each
 * other.
 */
export const isSameTeam = (
  a: Pick<Workload, 'owner' | 'team'>,
  b: Pick<Workload, 'owner' | 'team'>,
): boolean => (a.team === null ? a.owner === b.owner : a.team === b.team)

/** Returns whether the GPUs that these pending tasks request are guaranteed to their user or team. */
export function isWithinGuarantee(state: State, workload: Workload, waiting: readonly TaskRow[]): boolean {
  if (!state.quotas.size) return false
  const requestedGpus = askOf(state, waiting, false).gpu
  return (
    requestedGpus > 0 && isGuaranteed(state, workload, requestedGpus, (subject) => usageOf(state, subject))
  )
}

/**
 * Returns whether pending tasks may preempt a victim to reclaim guaranteed GPUs that it borrowed. `leaving` has the
 * tasks of all victims so far.
 */
export function mayReclaim(
  state: State,
  workload: Workload,
  waiting: readonly TaskRow[],
  victim: Workload,
  leaving: readonly TaskRow[],
): boolean {
  if (isSameTeam(workload, victim) || !isWithinGuarantee(state, workload, waiting)) return false
  return isToSpare(state, victim, leaving)
}

/**
 * Returns whether a higher priority may take the victim's GPUs. It may not take GPUs that are guaranteed to another
 * team.
 */
export function mayTakeFrom(
  state: State,
  workload: Workload,
  victim: Workload,
  leaving: readonly TaskRow[],
): boolean {
  const losesGpus = leaving.some((task) => task.workload === victim.id && task.resources.gpu > 0)
  return !losesGpus || isSameTeam(victim, workload) || isToSpare(state, victim, leaving)
}

/** Whether the victim's guarantees are still met without these tasks and those already being evicted. */
function isToSpare(state: State, victim: Workload, leaving: readonly TaskRow[]): boolean {
  if (!state.quotas.size) return true
  const lost = lostBy(state, leaving)
  const useOf = (subject: string) => usageOf(state, subject)
  return isBorrowed(state, victim, (subject) => lost.get(subject) ?? 0, useOf)
}

/** Returns the GPUs that each subject loses through these tasks and those already being evicted. */
function lostBy(state: State, leaving: readonly TaskRow[]): ReadonlyMap<string, number> {
  const lost = new Map<string, number>()
  const all = new Map([...leaving, ...allocationsOf(state).leaving.values()].map((task) => [task.id, task]))
  for (const task of all.values()) {
    const workload = workloadOf(state, task.workload)
    for (const subject of workload ? subjectsOf(workload) : [])
      lost.set(subject, (lost.get(subject) ?? 0) + gpusOf(task))
  }
  return lost
}
