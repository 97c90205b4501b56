import type { Command } from 'commander'
import type { Experiment } from '../../contract/api/objects.ts'
import { specToInput } from '../../contract/workload/spec-to-input.ts'
import { isFinal } from '../../contract/workload/states.ts'
import { UsageError } from '../failure.ts'
import { type CommonOptions, connected, type Tool, verb } from '../tool.ts'
import { findExperiment } from './resolve.ts'
import { follow } from './run.ts'

/** The same once more, with the same files, under the same name. */
export function rerunVerb(experiment: Command, tool: Tool): void {
  verb(experiment, 'rerun <id>', 'submit the same again')
    .option('--failed', 'of an array, only the indexes that failed or were stopped')
    .option('--wait', 'follow its log to its end and exit with its code')
    .action((id: string, options: CommonOptions & { failed?: boolean; wait?: boolean }) =>
      connected(tool, options, async (connection) => {
        const found = await findExperiment(connection.client, id)
        const body = specToInput(options.failed ? failedPart(found) : found.spec)
        const made = await connection.client.call('experiments.create', { body })
        await follow(tool.terminal, connection, made, { ...options, detach: !options.wait })
      }),
    )
}

function failedPart({ id, spec, tasks }: Experiment): Experiment['spec'] {
  if (!spec.array) throw new UsageError(`--failed is for arrays, and ${id} is none: leave it out`)
  const indices = tasks.flatMap(({ state, array_index }) =>
    isFinal(state) && state !== 'Succeeded' ? (array_index ?? []) : [],
  )
  if (!indices.length) throw new UsageError(`no task of ${id} has failed or was stopped`)
  return { ...spec, array: { ...spec.array, indices } }
}
