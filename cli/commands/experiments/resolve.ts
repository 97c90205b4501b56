import { ambiguousJobName } from '../../../contract/api/problem.ts'
import type { Client } from '../../../contract/api/client.ts'
import type { Experiment, Task } from '../../../contract/api/objects.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { taskName } from '../../../contract/workload/tasks.ts'
import { message, render } from '../../../contract/messages/cluster.ts'
import { UsageError } from '../../failure.ts'
import { plain } from '../../output/table.ts'
import type { Terminal } from '../../terminal.ts'
import { specToInput } from '../../../contract/workload/spec-to-input.ts'
import type { ExperimentInput } from '../../../contract/workload/spec.ts'
import { notOwnExperiment } from '../../../contract/workload/own-name.ts'

/** Finds an experiment by ID, or the newest one with that name. Throws ProblemError `not_found`. */
export async function findExperiment(
  client: Client,
  idOrName: string,
  query: { consistency?: 'local' } = {},
): Promise<Experiment> {
  try {
    return await client.call('experiments.get', { params: { experiment: idOrName }, query })
  } catch (error) {
    if (!(error instanceof ProblemError) || error.code !== 'not_found') throw error
    throw new ProblemError('not_found', `Experiment ${JSON.stringify(idOrName)} not found.`, {
      hint: 'See `submarine experiment list`.',
    })
  }
}

/** Like `findExperiment`, for a command that changes or runs something: another user's experiment needs its ID. */
export async function findToChange(client: Client, idOrName: string): Promise<Experiment> {
  const found = await findExperiment(client, idOrName)
  if (found.id !== idOrName && found.owner !== (await client.call('me.get', {})).name)
    throw notOwnExperiment(found)
  return found
}

/** Returns the ID of the user's active session with this name, or else `idOrName`, which would mean a job first. */
export async function preferSession(client: Client, idOrName: string): Promise<string> {
  try {
    const { id, state } = await client.call('sessions.get', {
      params: { session: idOrName },
      query: { consistency: 'local' },
    })
    return state === 'stopped' || state === 'failed' ? idOrName : id
  } catch (error) {
    if (error instanceof ProblemError && error.status < 429) return idOrName
    throw error
  }
}

/** Like `findToChange`, but for a name it prefers the newest running experiment. */
export async function findRunning(client: Client, idOrName: string): Promise<Experiment> {
  const newest = await findToChange(client, idOrName)
  if (newest.id === idOrName || newest.state === 'Running') return newest
  const query = { name: newest.name, owner: newest.owner, state: 'Running', page_size: 1 } as const
  const { items } = await client.call('experiments.list', { query })
  return items[0] ? findExperiment(client, items[0].id) : newest
}

/** Like `findExperiment`, but throws ProblemError `conflict` for an ambiguous name, unless the files are only listed. */
export async function findNamed(
  client: Client,
  idOrName: string,
  purpose: 'take' | 'list',
): Promise<Experiment> {
  const named = await findExperiment(client, idOrName)
  if (named.name_conflict && purpose === 'take') throw ambiguousJobName(named.name_conflict)
  return named
}

/** Like `findNamed`, but returns the best trial of a sweep, or the last step of a pipeline, which has its outputs. */
export async function findResult(
  terminal: Terminal,
  client: Client,
  idOrName: string,
  purpose: 'take' | 'list' = 'take',
): Promise<Experiment> {
  const named = await findNamed(client, idOrName, purpose)
  const { id, state, name_conflict } = named
  const hasFailed = state === 'Failed' || state === 'Stopped'
  const warning = name_conflict ?? (hasFailed && render(message('input.unsuccessful', { job: id, state })))
  if (warning) terminal.err(`${terminal.paint('yellow', 'warning:')} ${plain(warning)}\n`)
  let found = named
  while (found.progress?.result) found = await findExperiment(client, found.progress.result)
  if (found.progress)
    throw new ProblemError(
      'not_found',
      `${found.name} has no result. Its steps or trials have their own outputs.`,
      {
        hint: `Choose one from \`submarine experiment children ${found.id}\`.`,
      },
    )
  if (found !== named)
    terminal.err(
      `Using the outputs of ${found.name}. For other steps or trials, see \`submarine experiment children ${named.id}\`.\n`,
    )
  return found
}

/** Finds a task by ID, by name such as `worker-0`, or by role if the role has one task. Throws UsageError. */
export function findTask(experiment: Experiment, name: string): Task {
  const { tasks } = experiment
  const exact = tasks.find((t) => t.id === name || taskName(t) === name)
  const ofRole = tasks.filter((t) => t.role === name)
  const found = exact ?? (ofRole.length === 1 ? ofRole[0] : undefined)
  if (found) return found
  throw new UsageError(
    `Task ${JSON.stringify(name)} not found in ${experiment.id}.`,
    `Available tasks: ${tasks.map(taskName).join(', ')}.`,
  )
}

/** Returns the task with this rank. Throws UsageError. */
export function findRank({ id, tasks }: Experiment, rank: number): Task {
  const found = tasks.find((task) => task.rank === rank)
  if (found) return found
  throw new UsageError(
    `Rank ${rank} not found in ${id}.`,
    tasks[0]?.rank === undefined
      ? 'Only distributed experiments have ranks. Use --task.'
      : `Its ranks are 0 to ${tasks.length - 1}, one per task.`,
  )
}

/** Returns an experiment in the form that can be submitted. The API object of a pipeline or a sweep has only a summary. */
export const documentOf = async (
  client: Client,
  { id, spec, tasks }: Experiment,
): Promise<ExperimentInput> =>
  tasks.length
    ? specToInput(spec)
    : ((await client.call('experiments.document', { params: { experiment: id } })) as ExperimentInput)
