import { preemptionsOf } from '../state/scheduling/preemption.ts'
import { billOf } from '../state/quotas/billing.ts'
import type { TaskRow } from '../state/state.ts'
import { gangsOf, type Workload } from '../state/workloads/queries.ts'
import { priorityOf } from './lanes.ts'
import { runningSince } from '../state/tasks/suspended.ts'

/** A gang that could be preempted. */
export interface VictimGang {
  readonly workload: Workload
  readonly level: number
  readonly tasks: readonly TaskRow[]
  /** The latest start of a task, in ms. Infinity if a task has not started or is being evicted. */
  readonly youngest: number
  /** The billing rate in GPUs. `billedSince` sums each task's rate times its start time in seconds. */
  readonly billed: number
  readonly billedSince: number
  /** The times at which the gang was preempted. */
  readonly preempted: readonly string[]
}

/** Returns the running gangs of a workload, unless it is already stopping. */
export const victimGangsOf = (
  workload: Workload,
  tasks: readonly TaskRow[],
  preempted: Preempted,
): VictimGang[] =>
  workload.stop_requested
    ? []
    : gangsOf(workload, tasks)
        .filter((gang) => gang.length)
        .map((gang) => victimGang(workload, gang, preempted))

type Preempted = readonly string[]

function victimGang(workload: Workload, tasks: readonly TaskRow[], preempted: Preempted): VictimGang {
  let youngest = 0
  let billed = 0
  let billedSince = 0
  for (const task of tasks) {
    const began = runningSince(task)
    const since = began === null || task.evict ? Infinity : Date.parse(began)
    youngest = Math.max(youngest, since)
    billed += billOf(task)
    billedSince += (billOf(task) * since) / 1000
  }
  return {
    workload,
    level: priorityOf(workload),
    tasks,
    youngest,
    billed,
    billedSince,
    preempted: preemptionsOf(workload, preempted, tasks),
  }
}
