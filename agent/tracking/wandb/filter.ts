// The filters of `wandb.Api().runs` follow MongoDB: https://www.mongodb.com/docs/manual/reference/operator/query/.
import { isDeepStrictEqual } from 'node:util'
import { ProblemError } from '../../../contract/api/problem.ts'
import { checkJsonSize, quoteNonFinite } from '../../../contract/api/untrusted-json.ts'
import { checkCompileTime } from './regex-trial.ts'

type Test<T = unknown> = (value: T) => boolean
/** The values that a run has for the fields of a filter. */
type Values = ReadonlyMap<string, unknown>

const maxFields = 64
const maxValues = 20_000
const maxPattern = 1000
const maxRegexes = 200

export const unsupportedSearch = (what: string, hint: string) =>
  new ProblemError('unsupported', `This cluster does not support ${what.slice(0, 300)}.`, { hint })
const invalid = (reason: string) =>
  new ProblemError('invalid_request', `Invalid filter: ${reason.slice(0, 300)}.`)

/** Parses Python's JSON. An integer that a double cannot hold becomes a bigint. */
export const parseValue = (json: string): unknown =>
  JSON.parse(quoteNonFinite(json), (_, value: unknown, found?: { source?: string }) => {
    if (typeof value === 'string') return /^(NaN|-?Infinity)$/.test(value) ? Number(value) : value
    return !Number.isSafeInteger(value) && /^-?\d{16,300}$/.test(found?.source ?? '')
      ? BigInt(found?.source ?? 0)
      : value
  })

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** Returns the position of a value's type in an ordering. Values of position 3 have no order. */
export function typeOrder(value: unknown): number {
  const at = ['number', 'string', 'boolean'].indexOf(typeof value === 'bigint' ? 'number' : typeof value)
  return at < 0 || Number.isNaN(value) ? 3 : at
}

/** Returns -1, 0 or 1, or NaN for values that cannot be compared. */
export function compare(a: unknown, b: unknown): number {
  if (typeOrder(a) !== typeOrder(b) || typeOrder(a) === 3) return NaN
  return Number((a as number) > (b as number)) - Number((a as number) < (b as number))
}

const not =
  <T>(test: Test<T>): Test<T> =>
  (value) =>
    !test(value)
const every =
  <T>(tests: Test<T>[]): Test<T> =>
  (value) =>
    tests.every((test) => test(value))
const some =
  <T>(tests: Test<T>[]): Test<T> =>
  (value) =>
    tests.some((test) => test(value))
/** A list matches as a whole, or by one of its items. */
const orItem =
  (test: Test): Test =>
  (value) =>
    test(value) || (Array.isArray(value) && value.some(test))

function oneOf(wanted: unknown[]): Test {
  const plain = new Set(wanted)
  return orItem((value = null) =>
    value && typeof value === 'object'
      ? wanted.some((one) => isDeepStrictEqual(one, value))
      : plain.has(value),
  )
}

function listOf(operator: string, operand: unknown): unknown[] {
  if (Array.isArray(operand)) return operand
  throw invalid(`${operator} needs a list`)
}

/** Returns milliseconds since 1970. A time without a zone is in UTC. */
function timeOf(text: unknown): number {
  const pattern = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:[\d:.]+)(Z|[+-][\d:]+)?)?$/
  const [, day, clock = '00:00', zone = 'Z'] = (typeof text === 'string' && pattern.exec(text)) || []
  const time = day ? Date.parse(`${day}T${clock}${zone}`) : NaN
  if (Number.isNaN(time)) throw invalid('expected a time such as 2026-01-31T12:00:00')
  return time
}

function regexTest(regexes: RegExp[], pattern: unknown, options: unknown = ''): Test {
  if (regexes.length >= maxRegexes)
    throw invalid(`expected at most ${maxRegexes} uses of $regex and $options`)
  if (
    typeof pattern !== 'string' ||
    pattern.length > maxPattern ||
    typeof options !== 'string' ||
    /[^ims]/.test(options)
  )
    throw invalid(
      `$regex needs a string of at most ${maxPattern} characters, and $options can have i, m and s`,
    )
  const [prefix = '', flags = ''] = /^\(\?([ims]+)\)/.exec(pattern) ?? []
  // The flag u refuses syntax that would mean something else here, but also the output of Python's re.escape.
  const source = pattern
    .slice(prefix.length)
    .replaceAll(/\\([^a-zA-Z0-9])/gu, (_, char: string) => `\\u{${char.codePointAt(0)?.toString(16)}}`)
  try {
    const regex = new RegExp(source, [...new Set(`u${flags}${options}`)].join(''))
    regexes.push(regex)
    return orItem((value) => typeof value === 'string' && regex.test(value))
  } catch (error) {
    throw invalid((error as Error).message)
  }
}

const comparisons = new Map(Object.entries({ $gt: [1], $gte: [0, 1], $lt: [-1], $lte: [-1, 0] }))

/** Adds the regular expressions that the test uses to `regexes`. */
function conditionTest(condition: unknown, isTime: boolean, regexes: RegExp[]): Test {
  const literal = (value: unknown) => (isTime ? timeOf(value) : value)
  if (!isObject(condition) || !Object.keys(condition).some((key) => key.startsWith('$')))
    return oneOf([literal(condition)])
  const tests = Object.entries(condition).map(([operator, operand]): Test => {
    const items = () => listOf(operator, operand).map(literal)
    if (operator === '$eq') return oneOf([literal(operand)])
    if (operator === '$ne') return not(oneOf([literal(operand)]))
    if (operator === '$in') return oneOf(items())
    if (operator === '$nin') return not(oneOf(items()))
    if (operator === '$all') return items().length ? every(items().map((one) => oneOf([one]))) : () => false
    if (operator === '$not') return not(conditionTest(operand, isTime, regexes))
    if (operator === '$exists') return (value) => (value !== undefined) === !!operand
    if (['$regex', '$options'].includes(operator) && !isTime)
      return regexTest(regexes, condition.$regex, condition.$options)
    const signs = comparisons.get(operator)
    if (!signs)
      throw unsupportedSearch(
        `the filter operator ${operator}${isTime ? ' for times' : ''}`,
        'Use $eq, $ne, $gt, $gte, $lt, $lte, $in, $nin, $all, $exists or $not, or $regex for strings.',
      )
    const bound = literal(operand)
    if (typeOrder(bound) === 3) throw invalid(`${operator} needs a number or a string`)
    return orItem((value) => signs.includes(compare(value, bound)))
  })
  return every(tests)
}

export const isTimeField = (field: string): boolean => /^(created|updated|heartbeat)(_at|At)$/.test(field)

/**
 * Returns the fields that a filter reads, and its test, which needs a time limit because of regular expressions. Throws
 * ProblemError `invalid_request`, `unsupported` or `too_large`.
 */
export function compileFilter(json: string): { fields: string[]; matches: Test<Values> } {
  const fields = new Set<string>()
  const regexes: RegExp[] = []
  const testOf = (filter: unknown): Test<Values> => {
    if (!isObject(filter)) throw invalid('expected a dictionary')
    const tests = Object.entries(filter).map(([key, operand]): Test<Values> => {
      if (key === '$and') return every(listOf(key, operand).map(testOf))
      if (key === '$or') return some(listOf(key, operand).map(testOf))
      if (key === '$nor') return not(some(listOf(key, operand).map(testOf)))
      if (key === '$not') return not(every([operand].flat().map(testOf)))
      if (fields.add(key).size > maxFields) throw invalid(`expected at most ${maxFields} different fields`)
      const test = conditionTest(operand, isTimeField(key), regexes)
      return (values) => test(values.get(key))
    })
    return every(tests)
  }
  checkJsonSize(json, maxValues)
  try {
    const matches = testOf(parseValue(json))
    checkCompileTime(regexes)
    return { matches, fields: [...fields] }
  } catch (error) {
    throw error instanceof SyntaxError ? invalid('expected JSON') : error
  }
}
