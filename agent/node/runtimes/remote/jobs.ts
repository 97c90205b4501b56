// Maps tasks to the jobs of an engine. Every agent derives the same answer from the replicated state.
import { hash } from 'node:crypto'
import { holdsResources } from '../../../../contract/index.ts'
import type { Cluster } from '../../../cluster-interface/cluster.ts'
import { jobOwner } from '../../../state/scheduling/computes.ts'
import type { State, TaskRow } from '../../../state/state.ts'

const isInArray = (task: TaskRow) => task.array_index !== undefined

export const jobName = (state: State, task: TaskRow): string =>
  `submarine-${hash('sha256', `${jobOwner(state)} ${isInArray(task) ? task.id : task.workload} ${task.attempt}`).slice(0, 16)}`

/** Returns the tasks of a task's job, including itself. */
export function jobTasks({ workloads, tasks }: State, task: TaskRow): TaskRow[] {
  if (isInArray(task)) return [task]
  const all = workloads.get(task.workload)?.tasks.flatMap((id) => tasks.get(id) ?? []) ?? []
  return all.filter(({ attempt }) => attempt === task.attempt)
}

export const runsRemotely = (task: TaskRow): boolean =>
  task.runtime === 'remote' && holdsResources(task.state)

/** Returns the names of the listed jobs that no task needs. */
export async function orphansAmong(
  jobs: readonly { name: string }[],
  cluster: Pick<Cluster, 'barrier' | 'state'>,
): Promise<string[]> {
  const names = new Set(jobs.map(({ name }) => name))
  // A job is submitted after its placement, so a state that is newer than the list knows every job in it.
  await cluster.barrier()
  for (const row of cluster.state().tasks.values())
    if (runsRemotely(row)) names.delete(jobName(cluster.state(), row))
  return [...names]
}

/** Returns the port of a server that names none. It is below Linux's ephemeral ports. */
export const serverPortOf = ({ id, attempt }: TaskRow): number =>
  20_000 + (hash('sha256', `${id} ${attempt}`, 'buffer').readUInt32BE() % 10_000)
