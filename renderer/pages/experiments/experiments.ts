import { experimentSearch } from '../../../contract/experiment-search.ts'
import type { Node } from '../../../contract/nodes.ts'
import type { Experiment, Task } from '../../../contract/objects.ts'
import { isFinal, type State, states } from '../../../contract/states.ts'

export const filters = [
  'all', 'open', 'Running', 'Queued', 'Succeeded', 'Failed', 'FailedToday', 'Stopped',
] as const // prettier-ignore
export type Filter = (typeof filters)[number]
type StateFilter = Exclude<Filter, 'FailedToday'>

/** Anything typed into the address that is no filter shows all. */
export const filterOf = (text: string): Filter => filters.find((filter) => filter === text) ?? 'all'

/** Which states a filter shows: people think of what waits as queued, however far it got. */
const shownBy: Record<StateFilter, (state: State) => boolean> = {
  all: () => true,
  open: (state) => !isFinal(state),
  Running: (state) => state === 'Running' || state === 'Starting',
  Queued: (state) => state === 'Queued' || state === 'Accepted',
  Succeeded: (state) => state === 'Succeeded',
  Failed: (state) => state === 'Failed',
  Stopped: (state) => state === 'Stopped',
}

export const matches = (filter: StateFilter, state: State): boolean => shownBy[filter](state)

/** `today`: when this day began where the person is. */
export function shows(filter: Filter, { state, finished_at }: Experiment, today: number): boolean {
  if (filter !== 'FailedToday') return matches(filter, state)
  return state === 'Failed' && Date.parse(finished_at ?? '') >= today
}

/** It has no place yet. */
export const isWaiting = ({ state }: Pick<Experiment | Task, 'state'>): boolean => matches('Queued', state)

/** Some of it has no place yet: of a sweep, a part may run. */
export const hasWaiting = (experiment: Experiment): boolean =>
  isWaiting(experiment) || (!isFinal(experiment.state) && experiment.tasks.some(isWaiting))

/** Those that the API finds by the same text. */
export const search = (experiments: readonly Experiment[], text: string): readonly Experiment[] =>
  text.trim() ? experiments.filter(experimentSearch(text)) : experiments

export const stateOrder = (state: State): number => states.indexOf(state)

/** Ids of the nodes that run or ran it. */
export const nodesOf = (experiment: Experiment): string[] => [
  ...new Set(experiment.tasks.flatMap((task) => task.node ?? [])),
]

/** Cards of all its tasks together. */
export const gpusOf = ({ tasks }: Experiment): number =>
  tasks.reduce((sum, { resources }) => sum + resources.gpu, 0)

type Results = Readonly<Record<string, number>>

/** What a task came to; while it runs, what `live` tells of it. */
const resultsOf = ({ id, state, results }: Task, live: ReadonlyMap<string, Results>): Results | undefined =>
  results ?? (isFinal(state) ? undefined : live.get(id))

/** What it came to, or how far it is: the first of its tasks that logged this metric tells. */
export function resultOf(
  { tasks }: Experiment,
  metric: string,
  live: ReadonlyMap<string, Results>,
): number | null {
  for (const task of tasks) {
    const results = resultsOf(task, live)
    if (results && Object.hasOwn(results, metric)) return results[metric] ?? null
  }
  return null
}

/** Metrics that have results, those of most experiments first, then by name. */
export function metricsOf(experiments: readonly Experiment[], live: ReadonlyMap<string, Results>): string[] {
  const counts = new Map<string, number>()
  for (const { tasks } of experiments) {
    const told = tasks.find((task) => resultsOf(task, live))
    for (const metric of Object.keys((told && resultsOf(told, live)) ?? {}))
      counts.set(metric, (counts.get(metric) ?? 0) + 1)
  }
  return [...counts].toSorted(([a, m], [b, n]) => n - m || (a < b ? -1 : 1)).map(([metric]) => metric)
}

/** Which cards of its node a task holds or held, by model; of those that it has no more, their ids are known. */
export function cardsOf({ gpus }: Task, node: Node | undefined) {
  const byModel = new Map<string, (number | string)[]>()
  for (const uuid of gpus) {
    const card = node?.inventory?.gpus.find((one) => one.uuid === uuid)
    const model = card?.model ?? ''
    byModel.set(model, [...(byModel.get(model) ?? []), card?.index ?? uuid])
  }
  return Array.from(byModel, ([model, indices]) => ({ model, indices }))
}
