import { ProblemError } from '../api/problem.ts'

/** Returns the error for a change by name, when only another user has submitted an experiment with that name. */
export const notOwnExperiment = ({
  id,
  name,
  owner,
  handed_over_from,
}: Record<'id' | 'name' | 'owner', string> & { handed_over_from?: string | undefined }) =>
  handed_over_from
    ? new ProblemError('not_found', `The experiment ${name} was handed over to ${owner}.`, {
        hint: `To change it, use its ID: ${id}.`,
      })
    : new ProblemError('not_found', `You have no experiment named ${name}.`, {
        hint: `For the one that belongs to ${owner}, use its ID: ${id}.`,
      })

/** Throws ProblemError `conflict` if running an experiment again would give a former owner's code the caller's access. */
export function checkNotHandedOver(row: {
  id: string
  owner: string
  handed_over_from?: string | undefined
}): void {
  const { id, owner, handed_over_from: author = owner } = row
  if (author !== owner)
    throw new ProblemError(
      'conflict',
      `${id} was handed over. It would run the code of ${author} with your secrets and volumes.`,
      {
        hint: `Review the output of \`submarine experiment spec ${id}\`, and submit that. For the same packages and data, add the line \`rerun: ${id}\`.`,
      },
    )
}
