import { ProblemError } from '../../../contract/index.ts'

/** Throws ProblemError `precondition_failed` if `expected` is given and differs from `version`. */
export function checkVersion(what: string, version: number, expected: number | undefined): void {
  if (expected === 0 && version)
    throw new ProblemError('precondition_failed', `${what.replace(/^the/, 'The')} already exists.`, {
      hint: 'Choose another name, or edit the existing one.',
    })
  if (expected !== undefined && expected !== version)
    throw new ProblemError('precondition_failed', `Version conflict: ${what} is at version ${version}.`)
}
