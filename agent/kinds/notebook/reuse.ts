import { ProblemError } from '../../../contract/index.ts'
import { type ReusedFields, reusedFields, type SessionInput } from '../../../contract/notebooks/session.ts'

const isSet = (value: object | string | undefined) => !!value && Object.keys(value).length > 0

const nonEmpty = (from: ReusedFields, fields: readonly (keyof ReusedFields)[] = reusedFields): ReusedFields =>
  Object.fromEntries(fields.filter((field) => isSet(from[field])).map((field) => [field, from[field]]))

/** Returns the `settings` of a start, and the part of them that is `reused` from the `last` one. */
export function reuseSettings(
  input: SessionInput,
  last: ReusedFields = {},
): { settings: ReusedFields; reused: ReusedFields } {
  if (input.reuse === false) return { settings: nonEmpty(input), reused: {} }
  // The number, model and share of GPUs make sense only together.
  const kindOf = (key: string) => key.split('.')[0]
  const replaced = [
    ...Object.keys(input.resources ?? {}).map(kindOf),
    ...(input.size ? ['cpu', 'memory'] : []),
  ]
  const resources = Object.fromEntries(
    Object.entries(last.resources ?? {}).filter(([key]) => !replaced.includes(kindOf(key))),
  )
  const omitted = reusedFields.filter((field) => field === 'resources' || !isSet(input[field]))
  const reused = nonEmpty({ ...last, resources }, omitted)
  return {
    settings: nonEmpty({ ...input, ...reused, resources: { ...resources, ...input.resources } }),
    reused,
  }
}

/** Names the reused fields in a refusal, whose cause may be one that the request does not have. */
export function withReuseHint(error: unknown, reused: ReusedFields = {}): unknown {
  if (!(error instanceof ProblemError) || error.status >= 429 || !isSet(reused)) return error
  return new ProblemError(error.code, error.message, {
    ...(error.errors && { errors: error.errors }),
    hint: `${error.hint} These settings are from the last start: ${Object.keys(reused).join(', ')}. To start without them, use --no-reuse.`,
  })
}
