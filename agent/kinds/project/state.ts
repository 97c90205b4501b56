import type { ProjectRow } from '../../state/projects.ts'
import type { KindTable } from '../table.ts'

export const projectTable: KindTable<'project'> = {
  refs: () => [],
  fromInput: (input, before) => ({ spec: { ...before, ...input } }),
  status: {
    initial: (_, index) => ({ number: index }),
    view: (_, row) => (row as ProjectRow).status,
  },
}
