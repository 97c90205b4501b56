import { ProblemError } from '../../../contract/index.ts'
import {
  allProjects,
  offerOf,
  type ProjectRow,
  titleOf,
  withoutJobShares,
} from '../../state/tracking/projects.ts'
import type { KindTable } from '../../state/core/kind-table.ts'
import { mayHaveNewRuns } from '../../state/tracking/rules.ts'
import { resourceName } from '../../../contract/kinds/define.ts'
import { isNamedBy } from '../../state/resources/ownership.ts'
import { jobSharesOf } from '../../state/workloads/access.ts'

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
  // MLflow's clients find a project by its title, so a new name replaces the title too.
  restored(tx, given, entry) {
    const { title: _, ...untitled } = (given as ProjectRow).spec
    const row = (resourceName(given.id) === entry.name ? given : { ...given, spec: untitled }) as ProjectRow
    const other = allProjects(tx.state).find(
      (one) => [one, row].every((each) => isNamedBy(each, row.owner)) && titleOf(one) === titleOf(row),
    )
    // The name may have gained other jobs since the deletion.
    if (!other) return withoutJobShares(row)
    throw new ProblemError(
      'already_exists',
      `Cannot restore the project ${row.id}, because ${other.id} has the title ${titleOf(row)}.`,
      { hint: `Choose another name with \`submarine trash restore ${entry.id} --name NAME\`.` },
    )
  },
  status: {
    initial: (_, index) => ({ number: index }),
    view(state, given) {
      const row = given as ProjectRow
      const job_shares = jobSharesOf(state, row).map(({ names: _names, since: _since, ...share }) => share)
      const offered_to = offerOf(row)?.to
      return {
        number: row.status.number,
        ...(job_shares.length > 0 && { job_shares }),
        ...(offered_to && { offered_to }),
      }
    },
  },
}
