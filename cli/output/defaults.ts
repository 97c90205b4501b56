import { formatBytes } from '../../contract/grammar/bytes.ts'
import { counted } from '../../contract/grammar/counted.ts'
import type { Resources } from '../../contract/grammar/resources.ts'
import type { RoleSpec } from '../../contract/workload/spec.ts'
import { plain } from './table.ts'
import type { Experiment } from '../../contract/api/objects.ts'
import type { Terminal } from '../terminal.ts'

type Role = Partial<Pick<RoleSpec, 'resources' | 'defaulted'> & { image: string | null }>

/** Formats a task's size, such as `1 GPU, 7 CPUs, 57 GiB of memory`. */
export const sizeText = ({ gpu, cpu, memory }: Resources): string =>
  `${gpu ? `${counted(gpu, 'GPU')}, ` : ''}${counted(cpu, 'CPU')}, ${formatBytes(memory)} of memory`

/** Returns a line for each image and each size of a GPU task that the cluster chose. */
export function defaultsNote(roles: Readonly<Record<string, Role>>): string {
  let text = ''
  for (const [name, { image, resources, defaulted = [] }] of Object.entries(roles)) {
    const of = Object.keys(roles).length > 1 ? ` of ${name}` : ''
    const options = defaulted.flatMap((one) => (one === 'image' ? [] : `--${one}`)).join(' and ')
    if (defaulted.includes('image'))
      text += `Image${of}: ${plain(image ?? '')} (default for Python; change with --image)\n`
    if (resources?.gpu && options) text += `Resources${of}: ${sizeText(resources)} (change with ${options})\n`
  }
  return text
}

/** Returns the lines that say what a job takes from its script, and what has no effect. */
export function scriptNotes(terminal: Terminal, { script_notes = [] }: Experiment): string {
  const warning = `${terminal.paint('yellow', 'warning:')} `
  return script_notes
    .map(({ code, message }) => `${code === 'script.taken' ? '' : warning}${plain(message)}\n`)
    .join('')
}
