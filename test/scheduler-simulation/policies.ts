import type { Command } from '../../agent/state/commands.ts'
import type { Take } from '../../agent/scheduler/capacity-view.ts'
import { finish } from '../../agent/scheduler/cluster-index.ts'
import type { Gang } from '../../agent/scheduler/gang.ts'
import { placementsOf } from '../../agent/scheduler/placements.ts'
import { planSteps } from '../../agent/scheduler/plan.ts'
import { calm } from '../../agent/scheduler/surroundings.ts'
import type { Lab } from './lab.ts'

/** A scheduling policy, which places pending jobs. */
export type Policy = (lab: Lab) => Command[]

/** The production planner, on the index that follows the state. */
export const planner: Policy = (lab) => [
  ...finish(planSteps(lab.index, lab.state, calm(lab.now), { updateReasons: 'nothing' })).commands,
]

/** Strict order of arrival. A job that does not fit blocks all later jobs. */
export const fifo: Policy = (lab) => inOrderOfArrival(lab, true)
/** Order of arrival, skipping jobs that do not fit. */
export const firstFit: Policy = (lab) => inOrderOfArrival(lab, false)

function inOrderOfArrival(lab: Lab, strict: boolean): Command[] {
  const { view, lanes } = lab.index
  view.refresh(calm(lab.now))
  const waiting = [...lanes.byKey.values()]
    .flatMap(({ members }) => members)
    .toSorted((a, b) =>
      a.workload.created_at + a.workload.id < b.workload.created_at + b.workload.id ? -1 : 1,
    )
  const commands: Command[] = []
  const taken: Take[] = []
  const failed = new Set<string>()
  for (const { workload, gangs } of waiting) {
    const gang = gangs[0]
    if (!gang) continue
    const takes = failed.has(gang.family) ? undefined : firstNodes(lab, gang)
    if (takes) {
      taken.push(...takes)
      commands.push({ type: 'workload.place', id: workload.id, placements: placementsOf(gang, takes) })
    } else if (strict) break
    else failed.add(gang.family)
  }
  for (const take of taken.reverse()) view.giveBack(take)
  return commands
}

function firstNodes({ index: { view } }: Lab, gang: Gang): Take[] | undefined {
  const byTask = new Map<string, Take>()
  for (const { shape, tasks } of gang.parts)
    for (const task of tasks) {
      const { of } = view.capacity(shape)
      const nodeCap = view.nodeCaps.find(({ index }) => (of[index] ?? 0) > 0)
      const take = nodeCap && view.take(shape, nodeCap)
      if (!take) {
        for (const before of [...byTask.values()].reverse()) view.giveBack(before)
        return undefined
      }
      byTask.set(task.id, take)
    }
  return gang.tasks.flatMap(({ id }) => byTask.get(id) ?? [])
}
