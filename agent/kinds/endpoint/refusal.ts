import { ProblemError } from '../../../contract/index.ts'

/** Returns the error for one field of a deployment. */
export const refusal = (pointer: string, message: string, hint: string) =>
  new ProblemError('invalid_spec', undefined, { errors: [{ pointer, message }], hint })
