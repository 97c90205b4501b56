import { ProblemError } from '../../contract/index.ts'

/** Returns the error for one invalid field of a request's body. */
export const invalidField = (pointer: string, message: string): ProblemError =>
  new ProblemError('invalid_request', undefined, { errors: [{ pointer, message }] })
