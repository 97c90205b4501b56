import type { Command } from '../../../agent/state/commands.ts'
import { preemptionBounds } from '../../../agent/state/scheduling/preemption.ts'
import type { State } from '../../../agent/state/state.ts'
import { workloadOf } from '../../../agent/state/workloads/queries.ts'
import { priorityOf } from '../../../agent/scheduler/lanes.ts'
import { plan } from '../../../agent/scheduler/plan.ts'
import { calm } from '../../../agent/scheduler/surroundings.ts'
import { holdsResources } from '../../../contract/index.ts'
import type { Lab } from '../lab.ts'
import { planner } from '../policies.ts'
import { Simulation } from '../simulation.ts'
import type { Check } from './check.ts'
import { checkHeld, crowdOf } from './few-hosts.ts'

type Preempt = Extract<Command, { type: 'workload.preempt' }>

/** Tracks preemptions independently of the production rules. */
class Witness {
  seen = 0
  /** The time of each pending preemption and its victim tasks, by preemptor. */
  readonly #promised = new Map<string, { readonly since: number; readonly tasks: readonly string[] }>()
  readonly #times = new Map<string, number[]>()

  asked(lab: Lab, { id, victims }: Preempt): void {
    const { state, now } = lab
    const preemptor = workloadOf(state, id)
    if (!preemptor) throw new Error(`${id} does not exist`)
    this.seen++
    const tasks = victims.flatMap(({ workload }) => runningOf(state, workload))
    this.#promised.set(id, { since: now, tasks })
    for (const { workload } of victims) {
      const victim = workloadOf(state, workload)
      if (!victim || priorityOf(victim) >= priorityOf(preemptor))
        throw new Error(
          `${workload} with priority ${victim?.priority} is preempted by priority ${preemptor.priority}`,
        )
      const times = [...(this.#times.get(workload) ?? []), now].filter((at) => at > now - 24 * 3600_000)
      if (times.length > 2) throw new Error(`${workload} is preempted for the third time within a day`)
      this.#times.set(workload, times)
    }
  }

  /** Checks that the preemptor gets the freed capacity before any job of equal or lower priority. */
  decided({ state }: Lab): void {
    for (const [id, { since, tasks }] of this.#promised) {
      const isLeaving = tasks.some((task) => state.tasks.get(task)?.evict)
      if (isLeaving) continue
      this.#promised.delete(id)
      if (state.workloads.has(id) && !runningOf(state, id).length && !wasOvertaken(state, id, since))
        throw new Error(`${id} did not get what ${tasks.join(', ')} left for it`)
    }
  }

  get calm(): boolean {
    return this.#promised.size === 0
  }
}

/** Returns whether a higher-priority job is pending or has started since then. Such a job may take the capacity. */
function wasOvertaken(state: State, id: string, since: number): boolean {
  const level = priorityIn(state, id)
  return state.tasks.some(
    (task) =>
      priorityIn(state, task.workload) > level &&
      (!holdsResources(task.state) || Date.parse(task.started_at ?? '') >= since),
  )
}

function priorityIn(state: State, id: string): number {
  const workload = workloadOf(state, id)
  return workload ? priorityOf(workload) : -1
}

const runningOf = (state: State, id: string): string[] =>
  (state.workloads.get(id)?.tasks ?? []).filter((task) => {
    const row = state.tasks.get(task)
    return row && holdsResources(row.state)
  })

/** Returns the only pending job if it would fit after all eligible victims were preempted. */
function forgotten({ state, now }: Lab): string | undefined {
  const waiting = [...state.workloads.values()].filter(({ id }) => !runningOf(state, id).length)
  const [only] = waiting
  const workload = only && workloadOf(state, only.id)
  if (!workload || waiting.length > 1 || priorityOf(workload) === 0) return undefined
  const since = new Date(now - preemptionBounds.withinMs).toISOString()
  const mayStay = (id: string) => {
    const other = workloadOf(state, id)
    const times = (state.workloads.get(id)?.preempted ?? []).filter((at) => at > since).length
    const young = runningOf(state, id).some(
      (task) => now - Date.parse(state.tasks.get(task)?.started_at ?? '') <= preemptionBounds.youngestMs,
    )
    return (
      !other?.preemptible ||
      priorityOf(other) >= priorityOf(workload) ||
      times >= preemptionBounds.most ||
      young
    )
  }
  const workloads = state.workloads.filter(({ id }) => id === workload.id || mayStay(id))
  const tasks = state.tasks.filter((task) => workloads.has(task.workload))
  return plan({ ...state, workloads, tasks }, calm(now)).place.length ? workload.id : undefined
}

function run(seed: number): number {
  const witness = new Witness()
  const simulation = new Simulation({
    ...crowdOf(seed, { jobs: 40, classes: ['low', 'low', 'normal', 'high'] }),
    policy: (lab) => {
      const commands = planner(lab)
      for (const command of commands) if (command.type === 'workload.preempt') witness.asked(lab, command)
      return commands
    },
    check: (lab) => {
      checkHeld(lab)
      witness.decided(lab)
      const id = witness.calm ? forgotten(lab) : undefined
      if (id !== undefined) throw new Error(`${id} is pending although it could preempt lower-priority jobs`)
    },
  })
  simulation.run()
  if (simulation.lab.refused.length) throw new Error(simulation.lab.refused.join('; '))
  return witness.seen
}

/** Checks that only lower priorities are preempted, at most twice a day, and that the preemptor gets the capacity. */
export const preemption: Check = { name: 'preemption', cases: 'preemptions', many: 20_000, few: 50, run }
