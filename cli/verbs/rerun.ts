import type { Command } from 'commander'
import type { Experiment } from '../../contract/api/objects.ts'
import { specToInput } from '../../contract/workload/spec-to-input.ts'
import { isFinal } from '../../contract/workload/states.ts'
import { UsageError } from '../failure.ts'
import { type CommonOptions, connected, type Tool, verb } from '../tool.ts'
import { documentOf, findExperiment } from './resolve.ts'
import { follow } from './run.ts'
import { withDownloads } from './data-options.ts'
import { merge } from '../../contract/flows/document.ts'
import type { ExperimentInput } from '../../contract/workload/spec.ts'
import { queueOptions, schedulingOf, type SchedulingOptions } from './scheduling-options.ts'

/** Adds `experiment rerun`. */
export function rerunVerb(experiment: Command, tool: Tool): void {
  const command = verb(
    experiment,
    'rerun <id>',
    'Resubmit an experiment with the same spec and code\n\nOptions that you omit keep their values from the spec.',
  )
  queueOptions(command)
    .option('--failed', 'Rerun only the array tasks that failed or were stopped')
    .option('--wait', 'Stream the logs until the experiment finishes, and exit with its exit code')
    .action((id: string, options: CommonOptions & SchedulingOptions & { failed?: boolean; wait?: boolean }) =>
      connected(tool, options, async (connection) => {
        const found = await findExperiment(connection.client, id)
        const input = options.failed
          ? specToInput(failedPart(found))
          : await documentOf(connection.client, found)
        const changed = merge(input, schedulingOf(options)) as ExperimentInput
        const body = await withDownloads(tool.terminal, connection.client, changed)
        const made = await connection.client.call('experiments.create', { body })
        await follow(tool.terminal, connection, made, {
          ...options,
          detach: !options.wait && !made.spec.interactive,
        })
      }),
    )
}

function failedPart({ id, spec, tasks }: Experiment): Experiment['spec'] {
  if (!spec.array) throw new UsageError(`--failed applies only to job arrays, and ${id} is not an array.`)
  const indices = tasks.flatMap(({ state, array_index }) =>
    isFinal(state) && state !== 'Succeeded' ? (array_index ?? []) : [],
  )
  if (!indices.length) throw new UsageError(`${id} has no failed or stopped tasks.`)
  return { ...spec, array: { ...spec.array, indices } }
}
