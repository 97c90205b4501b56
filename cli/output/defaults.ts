import { formatBytes } from '../../contract/grammar/bytes.ts'
import { counted } from '../../contract/grammar/counted.ts'
import type { RoleSpec } from '../../contract/workload/spec.ts'
import { plain } from './table.ts'

type Role = Partial<Pick<RoleSpec, 'resources' | 'defaulted'> & { image: string | null }>

/** Returns a line for each image and each size of a GPU task that the cluster chose. */
export function defaultsNote(roles: Readonly<Record<string, Role>>): string {
  let text = ''
  for (const [name, { image, resources, defaulted = [] }] of Object.entries(roles)) {
    const of = Object.keys(roles).length > 1 ? ` of ${name}` : ''
    const options = defaulted.flatMap((one) => (one === 'image' ? [] : `--${one}`)).join(' and ')
    const { gpu, cpu = 0, memory = 0 } = resources ?? {}
    if (defaulted.includes('image'))
      text += `Image${of}: ${plain(image ?? '')} (default for Python; change with --image)\n`
    if (gpu && options)
      text += `Resources${of}: ${counted(gpu, 'GPU')}, ${counted(cpu, 'CPU')}, ${formatBytes(memory)} of memory (change with ${options})\n`
  }
  return text
}
