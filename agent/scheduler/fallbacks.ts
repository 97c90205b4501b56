// Finds the suspended tasks that must end after all. See docs/design/scheduling.md#suspension.
import type { Message } from '../../contract/messages/catalog.ts'
import { message } from '../../contract/messages/cluster.ts'
import type { CommandOf } from '../state/commands.ts'
import { nominatedIn, occupantsOf } from '../state/scheduling/allocations.ts'
import type { State, TaskRow } from '../state/state.ts'
import { waits } from '../state/tasks/gangs.ts'
import { isSuspended, longestSuspensionMs, wantsGpu } from '../state/tasks/suspended.ts'
import { workloadOf } from '../state/workloads/queries.ts'
import { ClusterIndex } from './cluster-index.ts'
import { endOf } from './gang.ts'
import { planSteps } from './plan.ts'
import { naturalEnd } from './releases.ts'
import type { Surroundings } from './surroundings.ts'
import { holdsResources } from '../../contract/index.ts'

type FallBack = CommandOf<'task.fall_back'>
type Steps<T> = Generator<void, T, void>

/** A suspended job waits this long for its own GPU, although another is free. */
const longestWaitMs = 15 * 60_000
/** Bounds the work of one search. */
const mostTried = 3

const sinceOf = ({ suspension }: TaskRow) => Date.parse(suspension?.since ?? '')

/** Returns the suspended tasks, the oldest suspension first. */
export const suspendedTasks = (state: State): TaskRow[] =>
  [...state.tasks.filter(isSuspended).values()].sort(
    (a, b) => sinceOf(a) - sinceOf(b) || (a.id < b.id ? -1 : 1),
  )

const fallBack = ({ id, attempt }: TaskRow, cause: Message): FallBack => ({
  type: 'task.fall_back',
  task: id,
  attempt,
  phase: 'suspended',
  cause,
})

/** The planner itself decides, on modified copies of the state, so quotas, holds and fair share apply as usual. */
export function* findFallbacks(state: State, surroundings: Surroundings): Steps<FallBack[]> {
  const isEnding = (task: TaskRow) =>
    !!task.evict || !!task.saving || !!state.workloads.get(task.workload)?.stop_requested
  const all = suspendedTasks(state)
  const kept = all.filter((task) => !isEnding(task))
  const due = kept.flatMap((task) => {
    if (state.nodes.get(task.node ?? '')?.cordon?.drain) return fallBack(task, message('suspend.drained'))
    const isExpired = !task.suspension?.wanted && surroundings.now - sinceOf(task) >= longestSuspensionMs
    return isExpired ? fallBack(task, message('suspend.expired')) : []
  })
  if (due.length || !kept.length || !state.tasks.some((task) => waits(task) || wantsGpu(task))) return due
  const base = withoutReservations(state, all.filter(isEnding))
  const anyway = yield* progressOf(base, surroundings)
  const inTheWay = yield* holdingMemory(base, surroundings, kept, anyway)
  if (inTheWay.length) return inTheWay.map((task) => fallBack(task, message('suspend.memory_needed')))
  const restarts = kept.filter((task) => !anyway.has(task.id) && mayRestart(state, task, surroundings))
  // They take turns, because one that fits nowhere must not block the others.
  const turn = Math.floor(surroundings.now / 1000) % Math.max(1, restarts.length)
  for (const task of [...restarts.slice(turn), ...restarts.slice(0, turn)].slice(0, mostTried)) {
    const progress = yield* progressOf(restarted(base, task), surroundings)
    const [gpu] = progress.get(task.id) ?? []
    const isFree = anyway.keys().every((id) => progress.has(id))
    if (gpu && gpu !== task.gpus[0] && isFree) return [fallBack(task, message('suspend.other_gpu'))]
  }
  return []
}

/** Returns the state as if these suspended tasks held no memory and no disk. */
export const withoutReservations = (state: State, tasks: readonly TaskRow[]): State =>
  tasks.reduce((changed, task) => {
    const resources = { ...task.resources, disk: 0 }
    const suspension = task.suspension && { ...task.suspension, memory: 0 }
    return { ...changed, tasks: changed.tasks.set(task.id, { ...task, resources, suspension }) }
  }, state)

/** Returns the tasks that the planner would place, with their GPUs, and those for which it would preempt, without. */
function* progressOf(state: State, surroundings: Surroundings): Steps<Map<string, readonly string[]>> {
  const index = yield* ClusterIndex.build(state)
  const { place, preempt } = yield* planSteps(index, state, surroundings, { updateReasons: 'nothing' })
  return new Map([
    ...preempt.flatMap(({ nominate = [] }) => nominate.map(({ task }) => [task, []] as const)),
    ...place.flatMap(({ placements }) => placements.map(({ task, gpus }) => [task, gpus] as const)),
  ])
}

/** Returns the fewest tasks whose end lets a pending one go ahead. The newest suspensions are spared first. */
function* holdingMemory(
  state: State,
  surroundings: Surroundings,
  suspended: readonly TaskRow[],
  anyway: ReadonlyMap<string, unknown>,
): Steps<TaskRow[]> {
  const without = (tasks: readonly TaskRow[]) => progressOf(withoutReservations(state, tasks), surroundings)
  const waiters = [...(yield* without(suspended)).keys()].filter((id) => !anyway.has(id))
  for (const waiter of waiters.slice(0, mostTried)) {
    let chosen = suspended.filter(({ id }) => id !== waiter)
    if (chosen.length < suspended.length && !(yield* without(chosen)).has(waiter)) continue
    for (const candidate of chosen.toReversed()) {
      const rest = chosen.filter((task) => task !== candidate)
      if (rest.length && (yield* without(rest)).has(waiter)) chosen = rest
    }
    return chosen
  }
  return []
}

const holdersOf = (state: State, { node, gpus }: TaskRow) =>
  occupantsOf(state, node ?? '').filter((other) => other.gpus.some((uuid) => gpus.includes(uuid)))

/** Whether a task should take another GPU if it can get one. For a session, only its user decides that. */
function mayRestart(state: State, task: TaskRow, surroundings: Surroundings): boolean {
  const { kind, nominated } = state.workloads.get(task.workload) ?? {}
  if (!wantsGpu(task) || kind === 'session' || Date.parse(nominated?.until ?? '') > surroundings.now)
    return false
  return kind === 'replica' || expectedAt(state, task, surroundings.now) > surroundings.now + longestWaitMs
}

/** Returns when the work that has a task's GPU reaches its time limit, in ms, or Infinity if something else blocks it. */
function expectedAt(state: State, task: TaskRow, now: number): number {
  const ends = holdersOf(state, task).flatMap((holder) => {
    const workload = workloadOf(state, holder.workload)
    return workload ? naturalEnd(holder, workload) || endOf(workload, now) : []
  })
  for (const id of nominatedIn(state)) {
    const workload = workloadOf(state, id)
    const { places = [], until = '' } = state.workloads.get(id)?.nominated ?? {}
    const isTaken = Date.parse(until) > now && places.some(({ gpus }) => gpus.includes(task.gpus[0] ?? ''))
    if (workload && isTaken) ends.push(endOf(workload, now))
  }
  if (!ends.length) return Infinity
  return task.gpu?.share ? Math.min(...ends) : Math.max(...ends)
}

/** Returns the state with a suspended task queued for any GPU. */
function restarted(state: State, task: TaskRow): State {
  const isReplica = ({ workload }: TaskRow) => state.workloads.get(workload)?.kind === 'replica'
  // Requests wait for a replica, and a job does not yield, so any other GPU is likely to be free sooner.
  const holders = holdersOf(state, task)
  const mustQueue = isReplica(task) && holders.some((holder) => !isReplica(holder) && !holder.evict)
  const isElsewhere = (other: TaskRow) =>
    holdsResources(other.state) && !holders.some(({ id }) => id === other.id)
  const tasks = mustQueue ? state.tasks.filterNot((other) => isElsewhere(other) || waits(other)) : state.tasks
  const queued = {
    ...task,
    state: 'Queued',
    node: null,
    gpus: [],
    started_at: null,
    suspension: null,
  } as const
  return { ...state, tasks: tasks.set(task.id, queued) }
}
