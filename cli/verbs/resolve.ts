import type { Client } from '../../contract/api/client.ts'
import type { Experiment, Task } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { taskName } from '../../contract/workload/tasks.ts'
import { UsageError } from '../failure.ts'

/** An experiment by id or name: the newest that is called so. */
export async function findExperiment(
  client: Client,
  idOrName: string,
  query: { consistency?: 'local' } = {},
): Promise<Experiment> {
  try {
    return await client.call('experiments.get', { params: { experiment: idOrName }, query })
  } catch (error) {
    if (!(error instanceof ProblemError) || error.code !== 'not_found') throw error
    throw new ProblemError('not_found', `no experiment has the id or name ${JSON.stringify(idOrName)}`, {
      hint: 'See `submarine experiment list`.',
    })
  }
}

/** The newest of that name whose tasks run, else the newest. */
export async function findRunning(client: Client, idOrName: string): Promise<Experiment> {
  const newest = await findExperiment(client, idOrName)
  if (newest.id === idOrName || newest.state === 'Running') return newest
  const query = { name: newest.name, owner: newest.owner, state: 'Running', page_size: 1 } as const
  const { items } = await client.call('experiments.list', { query })
  return items[0] ? findExperiment(client, items[0].id) : newest
}

/** A task by id, `worker-0`, or its role where that has one task. */
export function findTask(experiment: Experiment, name: string): Task {
  const { tasks } = experiment
  const exact = tasks.find((t) => t.id === name || taskName(t) === name)
  const ofRole = tasks.filter((t) => t.role === name)
  const found = exact ?? (ofRole.length === 1 ? ofRole[0] : undefined)
  if (found) return found
  throw new UsageError(
    `${experiment.id} has no task ${JSON.stringify(name)}`,
    `Its tasks: ${tasks.map(taskName).join(', ')}.`,
  )
}
