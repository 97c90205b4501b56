import type { z } from 'zod'
import { fieldErrors, ProblemError } from '../../contract/index.ts'

/** Throws ProblemError `invalid_request` unless the value of a path parameter matches the schema. */
export function checkPathParameter(schema: z.ZodType, value: string, name: string): void {
  const { error } = schema.safeParse(value)
  if (!error) return
  throw new ProblemError('invalid_request', undefined, {
    errors: fieldErrors(error, ['path', name]).slice(0, 1),
  })
}
