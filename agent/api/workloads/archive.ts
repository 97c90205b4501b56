import type { Cluster } from '../../cluster/cluster.ts'
import type { Archived, State, TaskRow } from '../../state/state.ts'

/** The state as if these had never left it: to show them. */
export function withArchived(state: State, records: readonly Archived[]): State {
  const away = records.filter(({ experiment }) => !state.experiments.has(experiment.id))
  if (!away.length) return state
  const tasks = away.flatMap((record) => record.tasks.map((task): [string, TaskRow] => [task.id, task]))
  return {
    ...state,
    experiments: state.experiments.merge(away.map(({ experiment }) => [experiment.id, experiment])),
    tasks: state.tasks.merge(tasks),
  }
}

/** With what these ids of experiments mean, wherever it lies. */
export async function stateWith(cluster: Cluster, ids: Iterable<string>): Promise<State> {
  const state = cluster.state()
  const archive = cluster.archive()
  const away = [...new Set(ids)].filter((id) => !state.experiments.has(id))
  const found = await Promise.all(away.map((id) => archive.find('id', id)))
  return withArchived(state, found.flat())
}
