import {
  type Actor,
  failedWith,
  invalidSpecField,
  isFinal,
  ProblemError,
} from '../../../../contract/index.ts'
import type { Cluster } from '../../../cluster-interface/cluster.ts'
import { passesOnTo } from '../../../state/workloads/resume.ts'
import type { State, WorkloadRow } from '../../../state/state.ts'
import { findExperiment, isOthersName } from '../../access/authorize.ts'

/** A job, and a state that contains it even if it is archived. */
export interface Source {
  readonly row: WorkloadRow
  readonly state: State
}

export const cannotResume = ({ name, id }: WorkloadRow, cause: string, hint?: string): ProblemError =>
  invalidSpecField('/resume', `cannot resume ${name} (${id}): ${cause}`, hint)

/** Returns the job that a name or ID means for `resume`. Throws ProblemError `not_found`, `forbidden` or `invalid_spec`. */
export async function findJob(cluster: Cluster, actor: Actor, ref: string, isId = false): Promise<Source> {
  const { row, state } = await findExperiment(cluster, actor, 'artifact:read', ref, 'local')
  // A job that is named after the ID of a deleted one could turn a chain into a cycle.
  if (isId && row.id !== ref) throw new ProblemError('not_found', `Experiment ${ref} not found.`)
  // Any member can share an experiment with a name that you use.
  if (isOthersName(actor, ref, row)) throw cannotResume(row, 'another user submitted it, so use its ID')
  const result = isFinal(row.state) && row.flow?.progress.result
  if (result) return findJob(cluster, actor, result, true)
  if (row.flow)
    throw cannotResume(
      row,
      `the ${row.spec.type} has no final result`,
      `Choose a step or trial from \`submarine experiment children ${row.id}\`.`,
    )
  if (row.kind !== 'experiment' || !row.tasks.length) throw cannotResume(row, 'it is not a job')
  return { row, state }
}

/** Returns the job whose outputs a new one gets. Throws ProblemError `forbidden` or `invalid_spec`. */
export async function findSource(cluster: Cluster, actor: Actor, ref: string, isId = false): Promise<Source> {
  const found = await findJob(cluster, actor, ref, isId).catch((error: unknown) => {
    if (!failedWith(error, 'not_found')) throw error
    throw invalidSpecField('/resume', `experiment ${ref} not found`, error.hint)
  })
  const before = passesOnTo(found.row)
  return before ? findSource(cluster, actor, before, true) : found
}
