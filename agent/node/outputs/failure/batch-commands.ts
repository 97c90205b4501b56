// Recognizes the commands of other clusters in the log of a task.
import type { Message } from '../../../../contract/messages/catalog.ts'
import { message } from '../../../../contract/messages/cluster.ts'

/** Matches the errors of bash, dash and zsh. */
const notFound = (names: string) =>
  new RegExp(`[ /](${names}): ((command )?not found|No such file)|command not found: (${names})$`)

const hints = [
  ['hint.srun', notFound('srun')],
  ['hint.sbatch', notFound('sbatch')],
  ['hint.scontrol', notFound('scontrol')],
  ['hint.module_load', notFound('module|ml')],
  ['hint.conda_activate', notFound('conda|mamba|conda\\.sh|(?<= )activate')],
  ['hint.conda_activate', /before 'conda activate'|to use 'conda activate'|Could not find conda environment/],
] as const

/** Returns advice if an error is about such a command. */
export function batchHint(error: string): Message | undefined {
  const [key] = hints.find(([, pattern]) => pattern.test(error)) ?? []
  return key && message(key)
}

/** Matches the error for a command that was to do a script's work. A missing `module` is often harmless. */
export const missingLauncher = notFound('(?<!(?:type|hash|command): )srun')
