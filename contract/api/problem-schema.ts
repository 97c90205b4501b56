// Problem schemas and the conversion of Zod errors. They are separate, so that the console's first page loads without Zod.
import { z } from 'zod'
import { fieldsAt, nearest } from '../grammar/nearest.ts'
import { pointer, type ProblemBody, type ProblemCode, problems } from './problem.ts'
import { fieldError, invalid, keyOfText } from '../messages/validation.ts'

/** An invalid field: a JSON pointer into the request body, and the error message. */
export const FieldError = z
  .strictObject({
    pointer: z.string(),
    message: z.string(),
    key: z.string().optional().describe('Identifies the message, for clients that translate it.'),
    args: z.record(z.string(), z.unknown()).optional().describe('Arguments of the translated message.'),
  })
  .meta({ id: 'FieldError' })
export type FieldError = z.infer<typeof FieldError>

export const Problem = z
  .object({
    type: z.string().describe('URI that identifies the problem type.'),
    title: z.string(),
    status: z.int(),
    code: z.enum(Object.keys(problems) as [ProblemCode, ...ProblemCode[]]),
    detail: z.string().optional().describe('Explanation of this occurrence of the problem.'),
    hint: z.string().describe('Suggested fix.'),
    errors: z.array(FieldError).optional(),
    instance: z.string().optional(),
    request_id: z.string().optional(),
  })
  .meta({ id: 'Problem' }) satisfies z.ZodType<ProblemBody>
export type Problem = z.infer<typeof Problem>

/**
 * Converts a Zod error to field errors. Each unknown key gets its own error, with a suggestion for the intended field.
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
      return issue.keys.slice(0, mostErrors).map((key) => {
        const meant = (key.length > 100 ? undefined : nearest(key, known)) ?? null
        return fieldError(clip(pointer([...at, key])), invalid('unknownField', { meant }))
      })
    }
    if (issue.code === 'invalid_union') {
      const deepest = issue.errors.toSorted((a, b) => depth(b) - depth(a))[0]
      if (deepest?.length && depth(deepest) > 0) return faultsOf(new z.ZodError(deepest), path, parsed)
      const meant = issue.errors.find((branch) => branch.length > 0 && !branch.some(isOfAnotherKind))
      if (meant) return faultsOf(new z.ZodError(meant), path, parsed)
    }
    if (issue.code === 'invalid_key')
      return faultsOf(new z.ZodError(issue.issues.map((inner) => ({ ...inner, path: [] }))), path, parsed)
    return [{ pointer: clip(pointer(at)), message: clip(issue.message), ...keyOf(issue) }]
  })
}

/** Returns the catalog message for an issue. Type and range errors use generic ones. */
function keyOf(issue: z.core.$ZodIssue): Pick<FieldError, 'key' | 'args'> {
  const key = keyOfText(issue.message)
  if (key) return { key }
  switch (issue.code) {
    case 'custom':
      return issue.params ?? {}
    case 'invalid_type':
      return invalid('type', { type: issue.expected }).params
    case 'invalid_value':
      return invalid('oneOf', { values: issue.values.join(', ') }).params
    case 'too_big':
      return invalid('atMost', { limit: Number(issue.maximum), unit: units[issue.origin] ?? '' }).params
    case 'too_small':
      if (!issue.inclusive) return issue.minimum === 0 ? invalid('positive').params : {}
      return invalid('atLeast', { limit: Number(issue.minimum), unit: units[issue.origin] ?? '' }).params
    default:
      return {}
  }
}

const units: Record<string, string> = { string: 'characters', array: 'items' }

/** Whether the value has the wrong type for this union branch. Such an error would not help the user. */
const isOfAnotherKind = (issue: z.core.$ZodIssue) =>
  issue.path.length === 0 && (issue.code === 'invalid_type' || issue.code === 'invalid_value')

const depth = (issues: readonly z.core.$ZodIssue[]) =>
  Math.max(0, ...issues.map((issue) => issue.path.length))

/** An invalid key may be megabytes long, and the response must not repeat all of it. */
const clip = (text: string) => (text.length > 300 ? `${text.slice(0, 297)}...` : text)
