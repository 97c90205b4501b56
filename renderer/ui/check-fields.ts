import type { z } from 'zod'
import { ProblemError } from '../../contract/api/problem.ts'
import { fieldErrors } from '../../contract/api/problem-schema.ts'

/** Throws the error that the API would return for `value` at the field `key`. A form with several writes calls it before the first. */
export function checkFields(schema: z.ZodType, value: unknown, key?: string): void {
  const { error } = schema.safeParse(value)
  if (error)
    throw new ProblemError('invalid_request', undefined, { errors: fieldErrors(error, key ? [key] : []) })
}
