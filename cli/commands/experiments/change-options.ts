import { type Command, Option } from 'commander'
import type { JobChangesInput } from '../../../contract/workload/changes.ts'
import { priorityClasses } from '../../../contract/workload/scheduling.ts'
import { bytesOption, durationOption } from '../options.ts'
import { definedFields } from '../partial-update.ts'
import { cpuOption, gpuOption } from '../schema-options.ts'
import type { SchedulingOptions } from './scheduling-options.ts'
import { resourcesOf, type TaskOptions } from './task-options.ts'

export interface ChangeOptions extends TaskOptions, Pick<SchedulingOptions, 'priority' | 'queue'> {
  role?: string
  timeout?: number
}

/** Adds the options that change a submitted job. */
export const changeOptions = (command: Command): Command =>
  command
    .option('--timeout <duration>', 'New time limit, such as 12h or 2d', durationOption)
    .option('--cpu <cpus>', 'Number of CPUs, such as 4, 0.5 or 500m', cpuOption)
    .option('--memory <size>', 'Memory, such as 8Gi or 2048M', bytesOption)
    .option('--disk <size>', 'Disk space, such as 50Gi', bytesOption)
    .option('--gpu <n>', 'Number of GPUs', gpuOption)
    .option('--gpu-model <name>', 'Require this GPU model, such as A100 ("" for any)')
    .option('--gpu-memory <size>', 'Require at least this much memory per GPU, such as 40Gi ("" for any)')
    .option('--gpu-mig <profile>', 'Use MIG instances of this profile ("" for whole GPUs)')
    .option('--gpu-share <size>', 'Use this much memory of a shared GPU ("" for whole GPUs)')
    .option('--role <name>', 'Role whose resources change, if the job has several')
    .addOption(new Option('--priority <priority>', 'New priority').choices(priorityClasses))
    .option('--queue <name>', 'New queue')

/** Converts the specified options to request fields. Without any, the result is empty. */
export function changesOf(options: ChangeOptions): JobChangesInput {
  const { role, timeout, priority, queue } = options
  const resources = resourcesOf(options)
  return {
    ...(Object.keys(resources).length > 0 && { resources }),
    ...definedFields({ role, timeout, priority, queue }),
  }
}
