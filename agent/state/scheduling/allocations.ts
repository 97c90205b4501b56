import { Map as ImmutableMap, Set as ImmutableSet } from 'immutable'
import { holdsResources } from '../../../contract/index.ts'
import { derived } from '../core/derived.ts'
import type { State, TaskRow } from '../state.ts'
import { billOf, gpusOf, subjectsOf } from '../quotas/billing.ts'
import { memoize } from '../core/memoize.ts'
import { quotaTeamOf } from '../workloads/queries.ts'
import { isSuspended, runningSince } from '../tasks/suspended.ts'

/**
 * The resources that a user's or team's tasks hold. `gpu` is in whole GPUs, with shares and slices as fractions. `cpu`
 * is in thousandths, so that sums are exact. `running` counts workloads.
 */
export interface Use {
  readonly gpu: number
  readonly cpu: number
  readonly memory: number
  readonly disk: number
  readonly running: number
}

/**
 * Adds billing to `Use`. `billed` sums the rates of the started tasks, in hundredths of a GPU, and `billedSince` sums
 * each rate times its start time.
 */
export interface Held extends Use {
  /** The part of `gpu` that is on compute clusters. */
  readonly remoteGpu: number
  readonly billed: number
  readonly billedSince: number
}

export const nothingUsed: Use = { gpu: 0, cpu: 0, memory: 0, disk: 0, running: 0 }
const nothingHeld: Held = { ...nothingUsed, remoteGpu: 0, billed: 0, billedSince: 0 }

/**
 * Start times are counted from this Unix time. The products are then small integers, whose sum does not depend on
 * their order.
 */
export const billedFrom = 1_700_000_000

/**
 * An immutable index of `state.tasks` by node, subject and workload. It is updated row by row, because every placement
 * needs it. Its rows come from `allocatedPart`.
 */
export interface Allocations {
  readonly byNode: ImmutableMap<string, ImmutableMap<string, TaskRow>>
  readonly bySubject: ImmutableMap<string, Held>
  /** For each workload, the number of its placed tasks and of those that hold compute, and its quota subjects. */
  readonly byWorkload: ImmutableMap<
    string,
    { readonly tasks: number; readonly active: number; readonly subjects: readonly string[] }
  >
  /** The evicted tasks that have not stopped yet. */
  readonly leaving: ImmutableMap<string, TaskRow>
  readonly saving: ImmutableMap<string, TaskRow>
}

type Tables = Pick<State, 'tasks' | 'workloads'>

const noAllocations: Allocations = {
  byNode: ImmutableMap(),
  bySubject: ImmutableMap(),
  byWorkload: ImmutableMap(),
  leaving: ImmutableMap(),
  saving: ImmutableMap(),
}

/** Returns whether a task is placed, and its command has not exited. */
export const hasProcesses = (task: TaskRow): boolean => holdsResources(task.state) && !task.saving

/** Like `hasProcesses`, but false while the task is suspended. */
export const holdsCompute = (task: TaskRow | undefined): boolean =>
  !!task && hasProcesses(task) && !isSuspended(task)

/** Returns a placed task with only the resources that it still holds. The result must not be written to the state. */
export const allocatedPart = (task: TaskRow): TaskRow =>
  task.saving ? diskOnly(task) : task.suspension ? withGpuState(task) : task

const withGpuState = memoize((task: TaskRow): TaskRow => {
  const { memory = 0 } = task.suspension ?? {}
  const held = isSuspended(task) ? diskOnly(task) : task
  return { ...held, resources: { ...held.resources, memory: Math.max(held.resources.memory, memory) } }
})

const diskOnly = memoize(({ gpu: _, ...task }: TaskRow): TaskRow => ({
  ...task,
  resources: { cpu: 0, memory: 0, gpu: 0, disk: task.resources.disk },
  gpus: [],
  whole_gpus: 0,
}))

const known = derived<State['tasks'], Allocations>()

export function allocationsOf(state: Tables): Allocations {
  let cached = known.get(state.tasks)
  if (cached) return cached
  cached = noAllocations
  for (const task of state.tasks.values()) cached = withRow(cached, state, undefined, task)
  known.set(state.tasks, cached)
  return cached
}

/** Carries the index over to a state in which only the task `id` changed. */
export function updateAllocations(before: Tables, after: Tables, id: string): void {
  const cached = known.get(before.tasks)
  if (cached) known.set(after.tasks, withRow(cached, after, before.tasks.get(id), after.tasks.get(id)))
}

export const usageOf = (state: Tables, subject: string): Use =>
  allocationsOf(state).bySubject.get(subject) ?? nothingUsed

/** Like `usageOf`, with billing. */
export const heldBy = (state: Tables, subject: string): Held =>
  allocationsOf(state).bySubject.get(subject) ?? nothingHeld

/** The tasks that hold resources of a node. */
export const occupantsOf = (state: Tables, node: string): TaskRow[] =>
  tasksOn(state, node).filter(({ runtime }) => runtime !== 'remote')

/** The tasks that a node runs or supervises. */
export const tasksOn = (state: Tables, node: string): TaskRow[] => [
  ...(allocationsOf(state).byNode.get(node)?.values() ?? []),
]

function withRow(
  allocations: Allocations,
  state: Tables,
  before: TaskRow | undefined,
  after: TaskRow | undefined,
): Allocations {
  const held = before && holdsResources(before.state) ? allocatedPart(before) : undefined
  const holds = after && holdsResources(after.state) ? allocatedPart(after) : undefined
  if (held && holds && isSameHold(held, holds)) return withUpdated(allocations, holds)
  const left = held ? without(allocations, held) : allocations
  return holds ? withAdded(left, state, holds) : left
}

/** Whether two versions of a task add the same to the totals. Most reports change only its progress. */
const isSameHold = (a: TaskRow, b: TaskRow) =>
  a.node === b.node &&
  a.workload === b.workload &&
  a.resources === b.resources &&
  runningSince(a) === runningSince(b)

const isLeaving = ({ evict, runtime }: TaskRow) => !!evict && runtime !== 'remote'

function withUpdated(allocations: Allocations, task: TaskRow): Allocations {
  const { byNode, leaving } = allocations
  return {
    ...allocations,
    byNode:
      task.node === null ? byNode : byNode.update(task.node, ImmutableMap(), (on) => on.set(task.id, task)),
    leaving: isLeaving(task) ? leaving.set(task.id, task) : leaving.delete(task.id),
  }
}

function withAdded(allocations: Allocations, state: Tables, task: TaskRow): Allocations {
  const { byNode, byWorkload, leaving, saving } = allocations
  const owner = byWorkload.get(task.workload)
  const active = (owner?.active ?? 0) + Number(holdsCompute(task))
  const row = state.workloads.get(task.workload)
  // A task whose workload was deleted counts toward no subject.
  const subjects =
    owner?.subjects ?? (row ? subjectsOf({ owner: row.owner, quota_team: quotaTeamOf(row) }) : [])
  return {
    byNode:
      task.node === null ? byNode : byNode.update(task.node, ImmutableMap(), (on) => on.set(task.id, task)),
    bySubject: counted(allocations.bySubject, subjects, task, 1, active === 1 && holdsCompute(task) ? 1 : 0),
    byWorkload: byWorkload.set(task.workload, { tasks: (owner?.tasks ?? 0) + 1, active, subjects }),
    leaving: isLeaving(task) ? leaving.set(task.id, task) : leaving,
    saving: task.saving ? saving.set(task.id, task) : saving,
  }
}

function without(allocations: Allocations, task: TaskRow): Allocations {
  const { byNode, byWorkload, leaving, saving } = allocations
  const { tasks, active, subjects } = byWorkload.get(task.workload) ?? { tasks: 1, active: 1, subjects: [] }
  const on = task.node === null ? undefined : byNode.get(task.node)?.delete(task.id)
  return {
    byNode:
      task.node === null || !on ? byNode : on.size ? byNode.set(task.node, on) : byNode.delete(task.node),
    bySubject: counted(
      allocations.bySubject,
      subjects,
      task,
      -1,
      active === 1 && holdsCompute(task) ? -1 : 0,
    ),
    byWorkload:
      tasks === 1
        ? byWorkload.delete(task.workload)
        : byWorkload.set(task.workload, {
            tasks: tasks - 1,
            active: active - Number(holdsCompute(task)),
            subjects,
          }),
    leaving: task.evict ? leaving.delete(task.id) : leaving,
    saving: task.saving ? saving.delete(task.id) : saving,
  }
}

function counted(
  held: Allocations['bySubject'],
  subjects: readonly string[],
  task: TaskRow,
  sign: 1 | -1,
  running: number,
): Allocations['bySubject'] {
  const { cpu, memory, disk } = task.resources
  const gpu = gpusOf(task)
  const began = runningSince(task)
  const bill = began === null ? 0 : sign * Math.round(billOf(task) * 100)
  const since = began === null ? 0 : Math.floor(Date.parse(began) / 1000) - billedFrom
  return subjects.reduce((all, subject) => {
    const one = all.get(subject) ?? nothingHeld
    return all.set(subject, {
      gpu: one.gpu + sign * gpu,
      cpu: one.cpu + sign * Math.round(cpu * 1000),
      memory: one.memory + sign * memory,
      disk: one.disk + sign * disk,
      running: one.running + running,
      remoteGpu: one.remoteGpu + (task.runtime === 'remote' ? sign * gpu : 0),
      billed: one.billed + bill,
      billedSince: one.billedSince + bill * since,
    })
  }, held)
}

const nominees = derived<State['workloads'], ImmutableSet<string>>()

/** Returns the IDs of the workloads that have a nomination, in no order. */
export function nominatedIn({ workloads }: Pick<State, 'workloads'>): ImmutableSet<string> {
  const cached = nominees.get(workloads)
  if (cached) return cached
  const found = [...workloads.values()].filter(({ nominated }) => nominated).map(({ id }) => id)
  const all = ImmutableSet(found)
  nominees.set(workloads, all)
  return all
}

/** Carries the set of nominated workloads over to a table in which only the row `id` changed. */
export function updateNominations(before: State['workloads'], after: State['workloads'], id: string): void {
  const cached = nominees.get(before)
  if (cached) nominees.set(after, after.get(id)?.nominated ? cached.add(id) : cached.delete(id))
}
