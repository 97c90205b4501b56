import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { Archived, State, TaskRow, WorkloadRow } from '../../state/state.ts'
import type { Actor } from '../../../contract/index.ts'
import { labelsSeenBy } from '../../store/metadata/archive-search.ts'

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

const maxNamed = 20

/**
 * Returns the newest archived workloads with a name. If many have it, these are a user's own, or else the visible ones,
 * so that newer jobs of other users cannot hide them.
 */
export async function archivedWithName(
  cluster: Cluster,
  actor: Actor,
  name: string,
  isVisible: (row: WorkloadRow) => boolean,
): Promise<readonly Archived[]> {
  const archive = cluster.archive()
  const newest = await archive.find('name', name, maxNamed)
  if (newest.length < maxNamed || actor.kind !== 'user') return newest
  const find = async (labels: string[][], isWanted: typeof isVisible) => {
    const found: Archived[] = []
    for await (const record of archive.newestFirst(undefined, { labels: [[`name:${name}`], ...labels] }))
      if (record.workload.name === name && isWanted(record.workload) && found.push(record) >= maxNamed) break
    return found
  }
  const own = await find([[`user:${actor.name}`]], (row) => row.owner === actor.name && isVisible(row))
  return own.length ? own : find(labelsSeenBy(cluster.state(), actor), isVisible)
}
