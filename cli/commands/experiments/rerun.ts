import type { Command } from 'commander'
import type { Experiment } from '../../../contract/api/objects.ts'
import { isFinal } from '../../../contract/workload/states.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { findToChange } from './resolve.ts'
import { commandField, follow } from './run.ts'
import { queueOptions, schedulingOf, type SchedulingOptions } from './scheduling-options.ts'
import { bytesOption, repeated } from '../options.ts'
import { cpuOption, gpuOption } from '../schema-options.ts'
import { definedFields } from '../partial-update.ts'
import { taskFieldsOf, type TaskOptions } from './task-options.ts'

interface RerunOptions
  extends CommonOptions, SchedulingOptions, Pick<TaskOptions, 'cpu' | 'memory' | 'gpu' | 'env'> {
  timeout?: string
  failed?: boolean
  wait?: boolean
}

/** Adds `experiment rerun`. */
export function rerunVerb(experiment: Command, tool: Tool): void {
  const command = verb(
    experiment,
    'rerun <id>',
    'Repeat an experiment with the same code, packages, image and data\n\nIf one of them is gone, the command names it and submits nothing. The new experiment starts from the beginning; `experiment retry` continues instead. Options that you omit keep their values from the spec.',
  ).argument('[command...]', 'Command to run instead, with its arguments')
  queueOptions(command)
    .option('--cpu <cpus>', 'Number of CPUs, such as 4, 0.5 or 500m', cpuOption)
    .option('--memory <size>', 'Memory, such as 8Gi or 2048M', bytesOption)
    .option('--gpu <n>', 'Number of GPUs', gpuOption)
    .option(
      '--env <key=value>',
      'Set an environment variable; KEY alone passes its local value (repeatable)',
      repeated,
    )
    .option('--timeout <duration>', 'Time limit, such as 30m or 12h')
    .option('--failed', 'Rerun only the array tasks that failed or were stopped')
    .option('--wait', 'Stream the logs until the experiment finishes, and exit with its exit code')
    .addHelpText('after', '\nExample:\n  submarine experiment rerun baseline -- python train.py --seed 4')
    .action((id: string, words: string[], options: RerunOptions) =>
      connected(tool, options, async (connection) => {
        const found = await findToChange(connection.client, id)
        const spec = {
          ...commandField(words),
          ...taskFieldsOf(tool.terminal, options),
          ...schedulingOf(options),
          ...definedFields({ timeout: options.timeout }),
        }
        const created = await connection.client.call('experiments.rerun', {
          params: { experiment: found.id },
          body: { spec, failed: options.failed },
        })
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
