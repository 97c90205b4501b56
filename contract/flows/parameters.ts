// Checks the values that a user gives to a template.
import { limits } from '../api/limits.ts'
import type { FieldError } from '../api/problem-schema.ts'
import { pointer } from '../api/problem.ts'
import { nearest } from '../grammar/nearest.ts'
import {
  formatJsonValues,
  isLiteral,
  parseJsonValues,
  readLiteral,
  spelled,
  spellingOf,
  withoutSpelling,
} from '../grammar/spelling.ts'
import type { TemplateParameter } from '../kinds/template.ts'
import { type Document, isDocument } from './document.ts'
import { type Value, wordsOf, Written } from './placeholders.ts'
import type { WrittenDistribution } from './sweep.ts'

/** Returns the declared type, or else that of the default. undefined accepts any value. */
export function typeOf({ type, default: usual }: TemplateParameter): TemplateParameter['type'] {
  if (type ?? usual === undefined) return type
  return Array.isArray(usual) ? 'list' : (typeof withoutSpelling(usual) as 'string' | 'number' | 'boolean')
}

const nouns = {
  string: 'a string',
  integer: 'a whole number',
  number: 'a number',
  boolean: 'true or false',
  list: `a list of at most ${limits.parameterItems} strings or numbers`,
  data: 'a location such as dataset://NAME, or a list of locations',
  any: 'a string, a number, true, false or a list',
}

/** Converts a value to a parameter's type. Every type can be given as text, as on a command line. */
export const readValue = (parameter: TemplateParameter, given: unknown) => readerOf(parameter)(given)

function readerOf(parameter: TemplateParameter): (given: unknown) => { value: Value } | { error: string } {
  const type = typeOf(parameter)
  const { choices } = parameter
  const isText = type !== 'number' && type !== 'integer' && type !== 'boolean'
  const keyOf = (one: Written | null) => (isText ? spellingOf(one) : readLiteral(spellingOf(one)))
  const allowed = new Set(choices?.map(keyOf))
  return (given) => {
    const value = convert(type, given)
    const refuse = (expected: string) => ({
      error: `expected ${expected}, not ${formatJsonValues(given).slice(0, 60)}`,
    })
    if (value === undefined) return refuse(nouns[type ?? 'any'])
    if (choices && ![value].flat().every((one) => allowed.has(keyOf(one))))
      return refuse(`one of ${wordsOf(choices).join(', ').slice(0, 200)}`)
    return { value }
  }
}

/** Returns an upper bound for the items of a value. A list can be given as text, which hides it from the request's limit. */
function itemsIn(value: unknown): number {
  if (Array.isArray(value)) return value.reduce((sum: number, item) => sum + itemsIn(item), 0)
  return typeof value === 'string' && value.startsWith('[') ? value.split(/[,[{]/).length : 1
}

function convert(type: TemplateParameter['type'], given: unknown): Value | undefined {
  const takesList = type === 'list' || type === 'data' || type === undefined
  if (Array.isArray(given))
    return takesList && given.length <= limits.parameterItems
      ? Written.array().safeParse(given).data
      : undefined
  const scalar = Written.safeParse(given).data
  if (scalar === undefined || type === undefined) return scalar
  const text = spellingOf(scalar)
  if (takesList && text.startsWith('[')) return convert(type, parseJsonValues(text))
  if (type === 'list') return [scalar]
  return type === 'string' || type === 'data' ? text : convertLiteral(type, text.trim())
}

function convertLiteral(type: 'boolean' | 'integer' | 'number', text: string): Written | undefined {
  const value = readLiteral(text)
  if (value === undefined || !(type === 'boolean' ? typeof value === 'boolean' : Number.isFinite(value)))
    return undefined
  if (type !== 'integer' || /^([-+]?[\d_]+|0[box].+)$/i.test(text)) return spelled(value, text)
  // The template promises its program an integer, which 1e3 and 2.0 are not to Python.
  return Number.isSafeInteger(value) ? value : undefined
}

/** Stops at a name that is too long for a parameter, because every leaf below it would repeat that name. */
const leavesOf = (given: Document, path: readonly string[] = []): { path: string[]; value: unknown }[] =>
  Object.entries(given).flatMap(([key, value]) =>
    isDocument(value) && !isLiteral(value) && [...path, key].join('.').length < 100
      ? leavesOf(value, [...path, key])
      : { path: [...path, key], value },
  )

function readSwept(parameter: TemplateParameter, one: WrittenDistribution, placeholder: string) {
  if (parameter.type === 'data') return { error: 'a parameter of the type data cannot be swept' }
  if (parameter.type === 'integer' && one.type.endsWith('uniform'))
    return { error: 'expected whole numbers; use int, logint or choice' }
  const samples = one.type === 'choice' ? one.values : [one.low, one.high]
  const read = readerOf(parameter)
  const wrong = samples.find((sample) => 'error' in read(sample))
  return wrong === undefined ? { value: placeholder } : read(wrong)
}

/**
 * Returns a value for every parameter. `given` has nested or dotted names, and errors point below /parameters. The
 * parameters in a sweep's `space` stay placeholders.
 */
export function readValues(
  parameters: readonly TemplateParameter[],
  given: Document,
  space: Record<string, WrittenDistribution> = {},
) {
  const swept = new Map<unknown, WrittenDistribution>(
    Object.entries(space).map(([name, one]) => [`{{${name}}}`, one]),
  )
  const declared = new Map(parameters.map((one) => [one.name, one]))
  const leaves = new Map(leavesOf(given).map((leaf) => [leaf.path.join('.'), leaf]))
  const values = new Map<string, Value>()
  const errors: FieldError[] = []
  const pointerOf = (name: string) =>
    pointer(['parameters', ...(leaves.get(name)?.path ?? [name])]).slice(0, 300)
  const refuse = (name: string, message: string) => errors.push({ pointer: pointerOf(name), message })
  for (const name of [...leaves.keys()].filter((one) => !declared.has(one)).slice(0, 20)) {
    const meant = nearest(name, declared.keys())
    const known = [...declared.keys()].join(', ').slice(0, 300) || 'none'
    refuse(name, `unknown parameter; ${meant ? `did you mean ${meant}?` : `the template has: ${known}`}`)
  }
  let items = 0
  for (const [name, parameter] of declared) {
    const value = leaves.get(name)?.value ?? (Object.hasOwn(space, name) ? `{{${name}}}` : parameter.default)
    const distribution = swept.get(value)
    items += itemsIn(distribution?.type === 'choice' ? distribution.values : value)
    if (items > limits.bodyValues) {
      refuse(name, `the parameters can have at most ${limits.bodyValues} values in total`)
      break
    }
    const read = distribution
      ? readSwept(parameter, distribution, value as string)
      : value === undefined
        ? { value: null }
        : readValue(parameter, value)
    if ('error' in read) refuse(name, read.error)
    else if (parameter.required && !wordsOf(read.value).join('')) refuse(name, 'a value is required')
    else values.set(name, read.value)
  }
  return { values, errors }
}
