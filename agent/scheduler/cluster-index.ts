import { holdsResources } from '../../contract/index.ts'
import type { Applied } from '../state/commands.ts'
import { workloadRefs } from '../state/core/references.ts'
import type { State, TaskRow } from '../state/state.ts'
import { isHeldBack, type Workload, workloadOf } from '../state/workloads/queries.ts'
import { CapacityView } from './capacity-view.ts'
import { endOf, waitingGangs } from './gang.ts'
import { overdueAt } from './overdue.ts'
import { type Entry, Lanes } from './lanes.ts'
import { type VictimGang, victimGangsOf } from './victim-gangs.ts'
import { Releases } from './releases.ts'
import { CalendarMemory } from './reservations.ts'
import { Shapes } from './shape.ts'
import { serversOf } from '../state/tasks/servers.ts'
import { allocatedPart, holdsCompute } from '../state/scheduling/allocations.ts'
import { backloggedNodes } from '../state/tasks/saving.ts'
import { pendingPart } from '../state/tasks/suspended.ts'

/** The tasks of a workload that hold resources. */
export interface Live {
  readonly workload: Workload
  readonly tasks: readonly TaskRow[]
  /** The times at which the workload was preempted. */
  readonly preempted: readonly string[]
  readonly victimGangs: readonly VictimGang[]
}

const never: readonly string[] = []
/** The number of rows per step. See `inSlices`. */
const rowsAtOnce = 4

/**
 * The planner's index of the state, updated incrementally. It gives the same plans as an index that is rebuilt from
 * the same state.
 */
export class ClusterIndex {
  readonly view = new CapacityView()
  readonly shapes = new Shapes()
  readonly lanes = new Lanes()
  readonly releases = new Releases()
  readonly calendar = new CalendarMemory()
  readonly live = new Map<string, Live>()
  /** The live workloads that a higher priority may preempt. */
  readonly preemptible = new Map<string, Live>()
  /** The IDs of the workloads that have a nomination. */
  readonly nominated = new Set<string>()

  /** Builds the index in steps, so that a large state does not block the event loop. */
  static *build(state: State): Generator<void, ClusterIndex, void> {
    const index = new ClusterIndex()
    index.shapes.setBacklog(backloggedNodes(state))
    let done = 0
    for (const row of [...serversOf(state).values()].toSorted((a, b) => a.member - b.member)) {
      index.view.setNode(row.id, row)
      if (++done % rowsAtOnce === 0) yield
    }
    for (const id of state.workloads.keys()) {
      index.#setWorkload(state, id)
      if (++done % rowsAtOnce === 0) yield
    }
    return index
  }

  static of(state: State): ClusterIndex {
    return finish(ClusterIndex.build(state))
  }

  /** Updates the index for applied entries. `state` is the state after the last one. */
  update(state: State, changes: readonly Pick<Applied, 'changed'>[]): void {
    const nodes = new Set<string>()
    const workloads = new Set<string>()
    for (const { changed } of changes) {
      for (const id of changed.get('nodes') ?? []) nodes.add(id)
      for (const id of changed.get('workloads') ?? []) workloads.add(id)
      for (const id of changed.get('tasks') ?? []) {
        const workload = state.tasks.get(id)?.workload
        if (workload !== undefined) workloads.add(workload)
      }
      for (const key of changed.get('resources') ?? [])
        if (key.startsWith('volume:'))
          for (const { id } of workloadRefs.find(state.workloads, key)) workloads.add(id)
      // Workloads inherit settings from their queue.
      if (changed.has('queues')) for (const id of state.workloads.keys()) workloads.add(id)
    }
    const owners = this.shapes.setBacklog(backloggedNodes(state))
    for (const { members } of owners.length ? this.lanes.byKey.values() : [])
      for (const { workload } of members) if (owners.includes(workload.owner)) workloads.add(workload.id)
    for (const id of nodes) this.view.setNode(id, serversOf(state).get(id))
    for (const id of workloads) this.#setWorkload(state, id)
  }

  #setWorkload(state: State, id: string): void {
    const workload = workloadOf(state, id)
    if (workload?.cluster) return
    const tasks = workload ? workload.tasks.flatMap((task) => state.tasks.get(task) ?? []) : []
    const row = state.workloads.get(id)
    this.#setLive(
      id,
      workload,
      tasks.filter((task) => holdsResources(task.state)).map(allocatedPart),
      row?.preempted ?? never,
    )
    this.lanes.set(
      id,
      isHeldBack(row)
        ? undefined
        : workload && this.#entryOf(workload, tasks.map(pendingPart), row?.nominated?.exclusive),
    )
    if (row?.nominated) this.nominated.add(id)
    else this.nominated.delete(id)
  }

  #setLive(
    id: string,
    workload: Workload | undefined,
    tasks: readonly TaskRow[],
    preempted: readonly string[],
  ): void {
    const before = this.live.get(id)
    if (before && isSame(before, workload, tasks, preempted)) return
    const taskIds = new Set(tasks.map((task) => task.id))
    for (const task of before?.tasks ?? []) {
      if (taskIds.has(task.id)) continue
      this.view.setTask(task.id, undefined)
      this.releases.delete(task.id)
    }
    this.live.delete(id)
    this.preemptible.delete(id)
    if (!workload || !tasks.length) return
    for (const task of tasks) {
      this.view.setTask(task.id, task)
      this.releases.set(task, workload)
    }
    const live = {
      workload,
      tasks,
      preempted,
      victimGangs: victimGangsOf(workload, tasks.filter(holdsCompute), preempted),
    }
    this.live.set(id, live)
    if (workload.preemptible) this.preemptible.set(id, live)
  }

  #entryOf(workload: Workload, tasks: readonly TaskRow[], hasOwnCapacity?: boolean): Entry | undefined {
    if (workload.stop_requested) return undefined
    const gangs = waitingGangs(workload, tasks, this.shapes)
    const first = gangs[0]?.tasks[0]
    if (!first) return undefined
    const createdAt = Date.parse(workload.queued_at)
    return {
      workload,
      gangs,
      createdAt,
      waitingSince: Math.max(createdAt, lastServed(tasks)),
      overdueAt: overdueAt(createdAt, first),
      span: endOf(workload, 0),
      hasOwnCapacity: hasOwnCapacity ?? (first.suspension ? true : undefined),
      running: tasks.filter(holdsCompute).length,
      storedReason: first.state === 'Queued' ? first.reason : null,
    }
  }
}

/** Returns when a task last started or stopped running, in ms: 0 if never, and Infinity if one is about to start. */
function lastServed(tasks: readonly TaskRow[]): number {
  let last = ''
  for (const { state, started_at, past } of tasks) {
    if (started_at === null && holdsResources(state)) return Infinity
    const served = started_at ?? past?.findLast((attempt) => attempt.started_at)?.finished_at
    if (served && served > last) last = served
  }
  return last ? Date.parse(last) : 0
}

function isSame(
  before: Live,
  workload: Workload | undefined,
  tasks: readonly TaskRow[],
  preempted: readonly string[],
): boolean {
  if (before.workload !== workload || before.preempted !== preempted) return false
  return before.tasks.length === tasks.length && before.tasks.every((task, at) => task === tasks[at])
}

export function finish<T>(steps: Generator<void, T, void>): T {
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
  }
}
