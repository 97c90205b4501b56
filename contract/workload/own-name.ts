import { ProblemError } from '../api/problem.ts'

/** Returns the error for a change by name, when only another user has an experiment with that name. */
export const notOwnExperiment = ({ id, name, owner }: Record<'id' | 'name' | 'owner', string>) =>
  new ProblemError('not_found', `You have no experiment named ${name}.`, {
    hint: `For the one that belongs to ${owner}, use its ID: ${id}.`,
  })
