import { ProblemError } from '../../../contract/index.ts'
import type { ProjectRow } from '../../state/projects.ts'
import type { KindTable } from '../../state/kind-table.ts'

export const projectTable: KindTable<'project'> = {
  refs: () => [],
  fromInput: (input, before) => ({ spec: { ...before, ...input } }),
  // Another user could otherwise redirect the owner's runs from a private project to the shared one.
  checkSpec(tx, before, { title }) {
    if (title !== (before as ProjectRow).spec.title && tx.actor !== `user:${before.owner}`)
      throw new ProblemError(
        'forbidden',
        `Permission denied: only its owner can rename project ${before.id}.`,
      )
  },
  status: {
    initial: (_, index) => ({ number: index }),
    view: (_, row) => ({ number: (row as ProjectRow).status.number }),
  },
}
