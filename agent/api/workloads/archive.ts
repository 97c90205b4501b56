import type { Cluster } from '../../cluster/cluster.ts'
import type { Archived, State, TaskRow } from '../../state/state.ts'

/** Returns the state with these archived experiments added, for reading. */
export function withArchived(state: State, records: readonly Archived[]): State {
  const away = records.filter(({ workload }) => !state.workloads.has(workload.id))
  if (!away.length) return state
  const tasks = away.flatMap((record) => record.tasks.map((task): [string, TaskRow] => [task.id, task]))
  return {
    ...state,
    workloads: state.workloads.merge(away.map(({ workload }) => [workload.id, workload])),
    tasks: state.tasks.merge(tasks),
  }
}

/** Returns a state that contains these experiments, even if they are archived. */
export async function stateWith(cluster: Cluster, ids: Iterable<string>): Promise<State> {
  const state = cluster.state()
  const archive = cluster.archive()
  const away = [...new Set(ids)].filter((id) => !state.workloads.has(id))
  const found = await Promise.all(away.map((id) => archive.find('id', id)))
  return withArchived(state, found.flat())
}
