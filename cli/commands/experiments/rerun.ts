import type { Command } from 'commander'
import type { Experiment } from '../../../contract/api/objects.ts'
import { rerunInput } from '../../../contract/workload/spec-to-input.ts'
import { isFinal } from '../../../contract/workload/states.ts'
import { UsageError } from '../../failure.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { documentOf, findToChange } from './resolve.ts'
import { follow } from './run.ts'
import { withDownloads } from './data-options.ts'
import { merge } from '../../../contract/flows/document.ts'
import type { ExperimentInput } from '../../../contract/workload/spec.ts'
import { queueOptions, schedulingOf, type SchedulingOptions } from './scheduling-options.ts'
import { bytesOption } from '../options.ts'
import { cpuOption } from '../schema-options.ts'
import { definedFields } from '../partial-update.ts'
import { taskFieldsOf, type TaskOptions } from './task-options.ts'
import { checkNotHandedOver } from '../../../contract/workload/own-name.ts'

interface RerunOptions extends CommonOptions, SchedulingOptions, Pick<TaskOptions, 'cpu' | 'memory'> {
  timeout?: string
  failed?: boolean
  wait?: boolean
}

/** Adds `experiment rerun`. */
export function rerunVerb(experiment: Command, tool: Tool): void {
  const command = verb(
    experiment,
    'rerun <id>',
    'Resubmit an experiment with the same spec and code\n\nThe new experiment starts from the beginning; `experiment retry` continues instead. Options that you omit keep their values from the spec.',
  )
  queueOptions(command)
    .option('--cpu <cpus>', 'Number of CPUs, such as 4, 0.5 or 500m', cpuOption)
    .option('--memory <size>', 'Memory, such as 8Gi or 2048M', bytesOption)
    .option('--timeout <duration>', 'Time limit, such as 30m or 12h')
    .option('--failed', 'Rerun only the array tasks that failed or were stopped')
    .option('--wait', 'Stream the logs until the experiment finishes, and exit with its exit code')
    .action((id: string, options: RerunOptions) =>
      connected(tool, options, async (connection) => {
        const found = await findToChange(connection.client, id)
        checkNotHandedOver(found)
        const input =
          options.failed || found.tasks.length
            ? rerunInput(options.failed ? failedPart(found) : found.spec, found.tasks)
            : await documentOf(connection.client, found)
        const { resources } = taskFieldsOf(tool.terminal, options)
        // Steps and roles have their own resources, which would take precedence.
        if (
          resources &&
          ('steps' in input || Object.values(input.roles ?? {}).some((role) => role.resources))
        )
          throw new UsageError(
            `Cannot change the resources of ${found.id}: they are set for each role or step.`,
            `Edit the output of \`submarine experiment spec ${found.id}\`, and submit it.`,
          )
        const limits = definedFields({ resources, timeout: options.timeout })
        const changed = merge(input, { ...schedulingOf(options), ...limits }) as ExperimentInput
        const body = await withDownloads(tool.terminal, connection.client, changed)
        const created = await connection.client.call('experiments.create', { body })
        tool.terminal.err(restartNote(found))
        await follow(tool.terminal, connection, created, {
          ...options,
          detach: !options.wait && !created.spec.interactive,
        })
      }),
    )
}

function restartNote({ id, state, spec, tasks }: Experiment): string {
  if (state === 'Succeeded' || spec.cluster || !tasks.some(({ artifacts }) => artifacts?.files)) return ''
  const retry = isFinal(state) ? `\`submarine experiment retry ${id}\` or ` : ''
  return `note: A rerun starts without the files that ${id} has saved. To continue from them, use ${retry}\`submarine run --resume ${id}\`.\n`
}

function failedPart({ id, spec, tasks }: Experiment): Experiment['spec'] {
  if (!spec.array) throw new UsageError(`--failed applies only to job arrays, and ${id} is not an array.`)
  const indices = tasks.flatMap(({ state, array_index }) =>
    isFinal(state) && state !== 'Succeeded' ? (array_index ?? []) : [],
  )
  if (!indices.length) throw new UsageError(`${id} has no failed or stopped tasks.`)
  return { ...spec, array: { ...spec.array, indices } }
}
