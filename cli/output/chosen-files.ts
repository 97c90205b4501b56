import type { KernelUse } from '../../contract/kernels/kernel.ts'
import type { ExperimentSpec } from '../../contract/workload/spec.ts'
import { plain } from './table.ts'

/** Returns lines that say which of a project's files are installed, without duplicates. */
export function choicesText(choices: readonly Pick<KernelUse, 'files' | 'notes'>[]): string {
  const lines = choices.flatMap(({ files = [], notes = [] }) => [
    ...(files.length ? [`Using the packages in ${files.join(', ')} (--no-kernel skips them).`] : []),
    ...notes.map((note) => `note: ${note}`),
  ])
  return [...new Set(lines)].map((line) => `${plain(line)}\n`).join('')
}

/** Returns lines with the files that the agent chose for a submitted workload, and its notes. */
export const chosenFilesText = ({ roles }: Pick<ExperimentSpec, 'roles'>): string =>
  choicesText(Object.values(roles).flatMap(({ kernels = [] }) => kernels))
