import type { State, TaskRow } from '../../../agent/state/state.ts'
import { finish } from '../../../agent/scheduler/cluster-index.ts'
import type { Hold } from '../../../agent/scheduler/hold.ts'
import { plan, planSteps } from '../../../agent/scheduler/plan.ts'
import { calm } from '../../../agent/scheduler/surroundings.ts'
import { holdsResources } from '../../../contract/index.ts'
import { Simulation } from '../simulation.ts'
import type { Check } from './check.ts'
import { checkHeld, crowdOf } from './few-hosts.ts'

/**
 * Returns the time in ms at which a job would start without backfill, if all running jobs end at their limits. `state`
 * includes the placements made at `now`.
 */
function aloneAt(state: State, id: string, now: number): number {
  const endOf = (task: TaskRow) => {
    const seconds = state.workloads.get(task.workload)?.spec.timeout_seconds ?? 0
    return Date.parse(task.started_at ?? '') + seconds * 1000
  }
  const isBehind = (task: TaskRow) => Date.parse(task.started_at ?? '') === now && task.workload > id
  const running = [...state.tasks.values()].filter((task) => holdsResources(task.state) && !isBehind(task))
  const ends = new Set(running.map(endOf))
  for (const at of [now, ...ends].toSorted((a, b) => a - b)) {
    const left = new Set(running.filter((task) => endOf(task) > at).map(({ workload }) => workload)).add(id)
    const workloads = state.workloads.filter((row) => left.has(row.id))
    const tasks = state.tasks.filter((task) => left.has(task.workload))
    if (plan({ ...state, tasks, workloads }, calm(at)).place.length) return at
  }
  return Infinity
}

/** All jobs have one owner and priority and run exactly to their limits, so the queue order never changes. */
function run(seed: number): number {
  const due = new Map<string, { readonly foretold: number; readonly alone: number }>()
  const started = new Map<string, number>()
  let first: Hold | undefined
  const simulation = new Simulation({
    ...crowdOf(seed, { jobs: 24, classes: ['normal'] }),
    policy: (lab) => {
      const found = finish(planSteps(lab.index, lab.state, calm(lab.now), { updateReasons: 'nothing' }))
      first = found.holds[0]
      for (const { workload } of found.place) started.set(workload, lab.now)
      return found.place.map(({ workload: id, placements }) => ({ type: 'workload.place', id, placements }))
    },
    check: (lab) => {
      checkHeld(lab)
      if (!first?.certain || due.has(first.owner.id)) return
      due.set(first.owner.id, { foretold: first.at, alone: aloneAt(lab.state, first.owner.id, lab.now) })
    },
  })
  simulation.run()
  for (const [id, { foretold, alone }] of due) {
    const at = started.get(id) ?? Infinity
    const late = (than: number) => `${(at - than) / 1000} s later than`
    if (at > foretold) throw new Error(`${id} started ${late(foretold)} foretold`)
    if (at > alone) throw new Error(`${id} started ${late(alone)} with nobody let past it`)
  }
  if (simulation.lab.refused.length) throw new Error(simulation.lab.refused.join('; '))
  return due.size
}

/** Checks that gangs start whole, and that the first pending job starts on time and is not delayed by backfill. */
export const queues: Check = {
  name: 'queues',
  cases: 'queues with a blocked first job',
  many: 100_000,
  few: 150,
  run,
}
