// The schemas of problems, and how a failed parse becomes one. Apart from them: the console's first page does without Zod.
import { z } from 'zod'
import { fieldsAt, nearest } from '../grammar/nearest.ts'
import { pointer, type ProblemBody, type ProblemCode, problems } from './problem.ts'

/** One wrong field: JSON pointer into the request body, and what was expected there. */
export const FieldError = z
  .strictObject({ pointer: z.string(), message: z.string() })
  .meta({ id: 'FieldError' })
export type FieldError = z.infer<typeof FieldError>

export const Problem = z
  .object({
    type: z.string().describe('URI reference of the kind of problem.'),
    title: z.string(),
    status: z.int(),
    code: z.enum(Object.keys(problems) as [ProblemCode, ...ProblemCode[]]),
    detail: z.string().optional().describe('What was wrong in this request.'),
    hint: z.string().describe('What to do about it.'),
    errors: z.array(FieldError).optional(),
    instance: z.string().optional(),
    request_id: z.string().optional(),
  })
  .meta({ id: 'Problem' }) satisfies z.ZodType<ProblemBody>
export type Problem = z.infer<typeof Problem>

/**
 * The field errors of a failed zod parse; unknown keys are reported one by one at their own pointer, with the field of
 * the schema that was probably meant.
 */
export function fieldErrors(
  error: z.ZodError,
  prefix: readonly PropertyKey[] = [],
  schema?: z.ZodType,
): FieldError[] {
  return faultsOf(error, [], { prefix, schema }).slice(0, mostErrors)
}

/** Each error costs a search for the field that was meant, and a small request can hold thousands. */
const mostErrors = 50

interface Parsed {
  readonly prefix: readonly PropertyKey[]
  readonly schema: z.ZodType | undefined
}

function faultsOf(error: z.ZodError, base: readonly PropertyKey[], parsed: Parsed): FieldError[] {
  return error.issues.slice(0, mostErrors).flatMap((issue) => {
    const path = [...base, ...issue.path]
    const at = [...parsed.prefix, ...path]
    if (issue.code === 'unrecognized_keys') {
      const known = fieldsAt(parsed.schema, path)
      return issue.keys.slice(0, mostErrors).map((key) => ({
        pointer: clip(pointer([...at, key])),
        message: unknownField(key, known),
      }))
    }
    if (issue.code === 'invalid_union') {
      const deepest = issue.errors.toSorted((a, b) => depth(b) - depth(a))[0]
      if (deepest?.length && depth(deepest) > 0) return faultsOf(new z.ZodError(deepest), path, parsed)
      const meant = issue.errors.find((branch) => branch.length > 0 && !branch.some(isOfAnotherKind))
      if (meant) return faultsOf(new z.ZodError(meant), path, parsed)
    }
    if (issue.code === 'invalid_key')
      return faultsOf(new z.ZodError(issue.issues.map((inner) => ({ ...inner, path: [] }))), path, parsed)
    return [{ pointer: clip(pointer(at)), message: clip(issue.message) }]
  })
}

function unknownField(key: string, known: readonly string[]): string {
  const meant = key.length > 100 ? undefined : nearest(key, known)
  return meant === undefined ? 'unknown field' : `unknown field; did you mean "${meant}"?`
}

/** The value is not what this branch of a union is for: its complaint would tell nothing. */
const isOfAnotherKind = (issue: z.core.$ZodIssue) =>
  issue.path.length === 0 && (issue.code === 'invalid_type' || issue.code === 'invalid_value')

const depth = (issues: readonly z.core.$ZodIssue[]) =>
  Math.max(0, ...issues.map((issue) => issue.path.length))

/** A key may itself be megabytes of somebody's mistake; the reply must not echo it whole. */
const clip = (text: string) => (text.length > 300 ? `${text.slice(0, 297)}...` : text)
