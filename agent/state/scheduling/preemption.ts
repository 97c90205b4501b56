import { isFinal, ProblemError, type StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import type { Victim } from '../tasks/commands.ts'
import type { Nomination, TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { gangsOf, type Workload, workloadOf } from '../workloads/queries.ts'
import { evictGang, suspendInstead } from '../tasks/eviction.ts'
import { tasksFor, waits } from '../tasks/gangs.ts'
import { priorityOf } from './nominations.ts'
import { isWithinGuarantee, mayReclaim, mayTakeFrom } from './guarantees.ts'
import { failGang, workloadEvent } from '../workloads/status.ts'
import { holdsCompute } from './allocations.ts'
import { checkPlanned } from './queue-position.ts'
import { canSuspend, pendingPart, runningSince } from '../tasks/suspended.ts'

/**
 * Limits on preemption: a task must have run for `youngestMs`, and is preempted at most `most` times within
 * `withinMs`.
 */
export const preemptionBounds = {
  youngestMs: 10 * 60_000,
  most: 2,
  withinMs: 24 * 3600_000,
  /** How long freed capacity is held for the preemptor after the longest grace period. */
  nominatedMs: 5 * 60_000,
} as const

type Nominees = NonNullable<CommandOf<'workload.preempt'>['nominate']>

/** Evicts the victims and holds their capacity. The checks read `pending`, in which the preemptor's tasks must be pending. */
export function preempt(
  tx: Transaction,
  { id, victims, reason, nominate, edits }: CommandOf<'workload.preempt'>,
  pending = tx,
): void {
  const preemptor = workloadOf(pending.state, id)
  if (!preemptor || preemptor.stop_requested || isFinal(preemptor.state))
    throw new ProblemError('conflict', `${id} is not pending.`)
  checkPlanned(tx.getOrThrow('workloads', id, 'workload'), edits)
  const waiting = waitingOf(pending, preemptor, nominate)
  if (!waiting.length || !victims.length)
    throw new ProblemError('conflict', `${id} has no pending tasks, or no jobs to preempt were named.`)
  const leaving: TaskRow[] = []
  const chosen = victims.map((victim) => {
    const checked = checkVictim(pending, preemptor, victim)
    leaving.push(...checked.tasks)
    // Check all victims so far, because together they can break a guarantee that none breaks alone.
    checkReason(pending, preemptor, waiting, checked.workload, leaving)
    return checked
  })
  for (const { workload, tasks } of chosen) preemptVictim(tx, workload, tasks, reason)
  const until = nominatedUntil(
    tx,
    chosen.map(({ workload }) => workload),
  )
  const row = tx.getOrThrow('workloads', id, 'workload')
  const places = nominate ? namedPlaces(waiting, nominate) : placesOf(leaving)
  const guaranteed = isWithinGuarantee(pending.state, preemptor, waiting) && { guaranteed: true as const }
  tx.put('workloads', id, { ...row, nominated: { until, places, ...guaranteed } })
}

/** Returns until when (RFC 3339) the capacity of workloads that begin to stop now is held. */
export function nominatedUntil(tx: Transaction, stopping: readonly Workload[]): string {
  const graceMs = Math.max(...stopping.map((one) => one.drain_seconds + one.grace_seconds)) * 1000
  return new Date(Date.parse(tx.at) + graceMs + preemptionBounds.nominatedMs).toISOString()
}

/** Returns the pending tasks that get the freed capacity. For an array, only the nominated tasks count. */
function waitingOf(tx: Transaction, preemptor: Workload, nominate: Nominees | undefined): TaskRow[] {
  const named = nominate && new Set(nominate.map(({ task }) => task))
  return gangsOf(preemptor, tasksFor(tx, preemptor).map(pendingPart))
    .filter((gang) => !named || gang.some(({ id }) => named.has(id)))
    .flatMap((gang) => gang.filter(waits))
}

function checkVictim(
  tx: Transaction,
  preemptor: Workload,
  victim: Victim,
): { workload: Workload; tasks: TaskRow[] } {
  const workload = workloadOf(tx.state, victim.workload)
  if (!workload || workload.id === preemptor.id)
    throw new ProblemError('conflict', `${victim.workload} cannot be preempted.`)
  const refuse = (why: string) => refusal(workload, why)
  const named = victim.tasks && new Set(victim.tasks)
  const tasks = tasksFor(tx, workload).filter(
    (task) =>
      holdsCompute(task) && task.runtime !== 'remote' && !task.evict && (!named || named.has(task.id)),
  )
  if (!tasks.length) throw refuse('none of its tasks is running')
  const now = Date.parse(tx.at)
  const { youngestMs, most, withinMs } = preemptionBounds
  const young = tasks.map(runningSince).some((since) => !since || now - Date.parse(since) <= youngestMs)
  if (young) throw refuse('it has run for less than 10 minutes')
  const since = new Date(now - withinMs).toISOString()
  const { preempted } = tx.getOrThrow('workloads', workload.id, 'workload')
  const gangs = gangsOf(workload, tasks).map((gang) => preemptionsOf(workload, preempted, gang))
  const times = Math.max(...gangs.map((all) => all.filter((at) => at > since).length))
  if (times >= most) throw refuse(`it was already preempted ${times} times within a day`)
  return { workload, tasks }
}

/** Returns the times at which a gang was preempted. For an array, they come from the task's own attempts. */
export const preemptionsOf = (
  { array_limit }: Workload,
  preempted: readonly string[] = [],
  gang: readonly TaskRow[],
): readonly string[] =>
  array_limit === null
    ? preempted
    : gang.flatMap(({ past = [] }) => past.flatMap((attempt) => attempt.preempted ?? []))

/**
 * Throws unless the preemption is allowed. A higher priority may preempt a lower one, except within another team's
 * guarantee. A user or team may also reclaim guaranteed GPUs that others have borrowed.
 */
function checkReason(
  tx: Transaction,
  preemptor: Workload,
  waiting: readonly TaskRow[],
  victim: Workload,
  leaving: readonly TaskRow[],
): void {
  if (mayReclaim(tx.state, preemptor, waiting, victim, leaving)) return
  if (!victim.preemptible) throw refusal(victim, 'it is not preemptible')
  if (leaving.some((task) => task.workload === victim.id && task.overdue))
    throw refusal(victim, 'it was overdue when it started')
  if (priorityOf(preemptor.priority) <= priorityOf(victim.priority))
    throw refusal(victim, `it has ${victim.priority} priority`)
  if (!mayTakeFrom(tx.state, preemptor, victim, leaving)) throw refusal(victim, 'its GPUs are guaranteed')
}

const refusal = (workload: Workload, why: string) =>
  new ProblemError('conflict', `${workload.name} cannot be preempted: ${why}.`)

function preemptVictim(
  tx: Transaction,
  workload: Workload,
  tasks: readonly TaskRow[],
  reason: StoredReason,
): void {
  const { id, name, grace_seconds } = workload
  const row = tx.getOrThrow('workloads', id, 'workload')
  const preempted = [...(row.preempted ?? []), tx.at].slice(-preemptionBounds.most)
  tx.put('workloads', id, { ...row, preempted })
  const maySuspend = workload.kind === 'experiment' && tasks.some((task) => canSuspend(tx.state, task))
  const text = message('workload.preempted', { name, cause: reason.text, ...(maySuspend && { maySuspend }) })
  workloadEvent(tx, row, 'preempted', text, reason)
  const eviction = { cause: 'preempted', reason, grace_seconds, then: 'queue' } as const
  for (const task of tasks)
    if (!maySuspend || !suspendInstead(tx, task, eviction)) evictGang(tx, task, eviction)
  failGang(tx, id)
}

const placesOf = (leaving: readonly TaskRow[]): Nomination['places'] =>
  leaving.flatMap(({ node, gpus, resources }) => (node === null ? [] : [{ node, gpus, resources }]))

/** Returns the placements that the planner nominated, which can combine free and preempted capacity. */
export function namedPlaces(waiting: readonly TaskRow[], nominate: Nominees): Nomination['places'] {
  const byId = new Map(waiting.map((task) => [task.id, task]))
  return nominate.map(({ task, node, gpus }) => {
    const resources = byId.get(task)?.resources
    if (!resources) throw new ProblemError('conflict', `${task} is not pending.`)
    return { node, gpus, resources }
  })
}
