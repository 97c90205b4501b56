import { ProblemError } from '../../../contract/index.ts'
import type { ProjectRow } from '../../state/projects.ts'
import type { KindTable } from '../../state/kind-table.ts'
import { mayHaveNewRuns } from '../../state/rules/tracking.ts'

export const projectTable: KindTable<'project'> = {
  deletion: 'trash',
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
  // Runs are not part of the state, so the service checks their owners before it proposes.
  checkDelete(tx, row, { runs_checked }) {
    if (
      runs_checked !== undefined &&
      mayHaveNewRuns(tx.state, (row as ProjectRow).status.number, runs_checked)
    )
      throw new ProblemError(
        'conflict',
        `Project ${row.id} was not deleted, because it may have just got a new run.`,
        { hint: 'Try again.' },
      )
  },
  status: {
    initial: (_, index) => ({ number: index }),
    view: (_, row) => ({ number: (row as ProjectRow).status.number }),
  },
}
