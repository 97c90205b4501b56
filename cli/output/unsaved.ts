import type { Experiment, UnsavedFiles } from '../../contract/api/objects.ts'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import { counted } from '../../contract/grammar/counted.ts'
import { plain } from './table.ts'

export const unsavedIn = ({ tasks }: Pick<Experiment, 'tasks'>): UnsavedFiles[] =>
  tasks.flatMap(({ unsaved = [] }) => unsaved)

/** Returns a phrase such as "2 files (5 MiB) on gpu-1". */
export function unsavedSummary(all: readonly UnsavedFiles[]): string {
  const total = (key: 'files' | 'bytes') => all.reduce((sum, one) => sum + one[key], 0)
  const nodes = new Set(all.map(({ node_name }) => plain(node_name)))
  return `${counted(total('files'), 'file')} (${formatBytes(total('bytes'))}) on ${[...nodes].join(', ')}`
}

/** Returns lines about an experiment's unsaved files, or nothing if it has none. */
export function unsavedText(experiment: Experiment): string {
  const { current, earlier } = Object.groupBy(unsavedIn(experiment), ({ savable }) =>
    savable ? 'current' : 'earlier',
  )
  const list = `To list them: submarine experiment files ${experiment.id} --unsaved`
  return [
    current ? `Not saved: ${unsavedSummary(current)}. ${list}\n` : '',
    earlier ? `An interrupted attempt left ${unsavedSummary(earlier)}. ${list}\n` : '',
  ].join('')
}
