import { experimentSearch } from '../../../contract/workload/experiment-search.ts'
import type { Node } from '../../../contract/cluster/nodes.ts'
import type { ExperimentSummary, Task } from '../../../contract/api/objects.ts'
import { isFinal, type RunState, runStates } from '../../../contract/workload/states.ts'

export const filters = [
  'all',
  'open',
  'Running',
  'Queued',
  'Succeeded',
  'Failed',
  'FailedToday',
  'Stopped',
] as const
export type Filter = (typeof filters)[number]
type StateFilter = Exclude<Filter, 'FailedToday'>

/** Parses the state filter from the URL. Unknown values mean `all`. */
export const filterOf = (text: string): Filter => filters.find((filter) => filter === text) ?? 'all'

/** The states that each filter matches. Accepted counts as queued, and Starting as running. */
const shownBy: Record<StateFilter, (state: RunState) => boolean> = {
  all: () => true,
  open: (state) => !isFinal(state),
  Running: (state) => state === 'Running' || state === 'Starting',
  Queued: (state) => state === 'Queued' || state === 'Accepted',
  Succeeded: (state) => state === 'Succeeded',
  Failed: (state) => state === 'Failed',
  Stopped: (state) => state === 'Stopped',
}

export const matches = (filter: StateFilter, state: RunState): boolean => shownBy[filter](state)

/** Returns whether the filter matches the experiment. `today` is local midnight, in ms since the epoch. */
export function shows(filter: Filter, { state, finished_at }: ExperimentSummary, today: number): boolean {
  if (filter !== 'FailedToday') return matches(filter, state)
  return state === 'Failed' && Date.parse(finished_at ?? '') >= today
}

/** Returns the narrowest query of the API that includes all matches of a filter. */
export function queryOf(filter: Filter): { state?: RunState; active?: '1' } {
  if (filter === 'all') return {}
  if (filter === 'open' || filter === 'Running' || filter === 'Queued') return { active: '1' }
  return { state: filter === 'FailedToday' ? 'Failed' : filter }
}

/** Returns whether the experiment or task is pending. */
export const isWaiting = ({ state }: Pick<ExperimentSummary | Task, 'state'>): boolean =>
  matches('Queued', state)

/** Returns whether any task is pending. Other tasks of a job array may already be running. */
export const hasPendingTasks = (experiment: ExperimentSummary): boolean =>
  (isWaiting(experiment) && !experiment.progress) ||
  (!isFinal(experiment.state) && countTasks(experiment, 'Queued') > 0)

/** The number of its tasks that a filter shows. */
export const countTasks = ({ task_counts }: ExperimentSummary, filter: StateFilter): number =>
  runStates.reduce((sum, state) => sum + (matches(filter, state) ? (task_counts[state] ?? 0) : 0), 0)

/** Filters experiments with the same search rules as the API. */
export const search = (
  experiments: readonly ExperimentSummary[],
  text: string,
): readonly ExperimentSummary[] => (text.trim() ? experiments.filter(experimentSearch(text)) : experiments)

export const stateOrder = (state: RunState): number => runStates.indexOf(state)

/** Ids of the nodes that run or ran it. */
export const nodesOf = ({ nodes }: ExperimentSummary): string[] => nodes.map(({ id }) => id)

type Results = Readonly<Record<string, number>>

/** The last value of each metric. `live` has those of running experiments, by id. */
const resultsOf = ({ id, state, results }: ExperimentSummary, live: ReadonlyMap<string, Results>): Results =>
  isFinal(state) ? results : { ...live.get(id), ...results }

/** The last value of one metric, or null if the experiment has not logged it. */
export function resultOf(
  experiment: ExperimentSummary,
  metric: string,
  live: ReadonlyMap<string, Results>,
): number | null {
  const results = resultsOf(experiment, live)
  return Object.hasOwn(results, metric) ? (results[metric] ?? null) : null
}

/** Metrics that have results, those of most experiments first, then by name. */
export function metricsOf(
  experiments: readonly ExperimentSummary[],
  live: ReadonlyMap<string, Results>,
): string[] {
  const counts = new Map<string, number>()
  for (const experiment of experiments)
    for (const metric of Object.keys(resultsOf(experiment, live)))
      counts.set(metric, (counts.get(metric) ?? 0) + 1)
  return [...counts].toSorted(([a, m], [b, n]) => n - m || (a < b ? -1 : 1)).map(([metric]) => metric)
}

/** Groups a task's GPU indices by model. A GPU that the node no longer has is identified by its UUID. */
export function gpusOfTask({ gpus }: Task, node: Node | undefined) {
  const byModel = new Map<string, (number | string)[]>()
  for (const uuid of gpus) {
    const card = node?.inventory?.gpus.find((one) => one.uuid === uuid)
    const model = card?.model ?? ''
    byModel.set(model, [...(byModel.get(model) ?? []), card?.index ?? uuid])
  }
  return Array.from(byModel, ([model, indices]) => ({ model, indices }))
}
