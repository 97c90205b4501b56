// Searches projects and models, which are in memory. Runs are searched in their database.
import { z } from 'zod'
import { ProblemError } from '../../../contract/index.ts'
import { readToken, writeToken } from '../../api/paging.ts'
import { type Column, type Condition, parseFilter, parseOrdering } from '../../tracking/filter.ts'
import { invalid } from './errors.ts'
import type { Pair, searchFields } from './fields.ts'

type Value = string | number | undefined
type Tagged = { readonly tags: readonly Pair[] }
type Attributes<T> = Readonly<Record<string, (item: T) => Value>>

/** MLflow stores prompts as models with this tag. Its clients expect other models to match `!= 'true'`. */
export const promptTag = 'mlflow.prompt.is_prompt'
const Cursor = z.strictObject({ offset: z.int().min(0) })
const timeLimitMs = 250

/** Returns a page of the matching items. `ties` follows the query's order. Throws ProblemError `invalid_request`. */
export function search<T extends Tagged>(
  all: readonly T[],
  query: z.output<z.ZodObject<typeof searchFields>>,
  attributes: Attributes<T>,
  ties: readonly string[],
) {
  const tests = parseFilter(query.filter).map((one) => ({ read: reader(one, attributes), test: testOf(one) }))
  const order = [...query.order_by, ...ties].map(parseOrdering).map((one) => {
    const read = reader(one, attributes)
    return (a: T, b: T) => compare(read(a) ?? '', read(b) ?? '') * (one.descending ? -1 : 1)
  })
  const deadline = performance.now() + timeLimitMs
  const found = all.filter((item) => {
    if (performance.now() < deadline) return tests.every(({ read, test }) => test(read(item)))
    throw new ProblemError('too_large', 'The search took too long.', { hint: 'Use a simpler filter.' })
  })
  found.sort((a, b) => order.reduce((result, next) => result || next(a, b), 0))
  const start = readToken(Cursor, query.page_token)?.offset ?? 0
  const end = start + query.max_results
  return {
    items: found.slice(start, end),
    next_page_token: end < found.length ? writeToken({ offset: end }) : undefined,
  }
}

const compare = (a: string | number, b: string | number) => Number(a > b) - Number(a < b)

function reader<T extends Tagged>({ kind, key }: Column, attributes: Attributes<T>): (item: T) => Value {
  if (kind === 'tag')
    return ({ tags }) =>
      tags.find((tag) => tag.key === key)?.value ?? (key === promptTag ? 'false' : undefined)
  const read = kind === 'attribute' && Object.hasOwn(attributes, key) && attributes[key]
  if (read) return read
  throw invalid(
    `Cannot search by ${key.slice(0, 100)}.`,
    `Use tags.KEY, ${Object.keys(attributes).join(', ')}.`,
  )
}

function testOf({ kind, key, operator, value: wanted }: Condition): (value: Value) => boolean {
  const isNegated = /NOT|!/.test(operator)
  if (wanted === null) return (value) => (value === undefined) !== isNegated
  if (Array.isArray(wanted))
    return (value) => value !== undefined && wanted.includes(String(value)) !== isNegated
  const isNumber = kind === 'attribute' && /time|number/.test(key)
  if (
    isNumber
      ? operator.endsWith('LIKE') || isNaN(Number(wanted))
      : typeof wanted === 'number' || /[<>]/.test(operator)
  )
    throw invalid(
      `Invalid comparison for ${key.slice(0, 100)}.`,
      isNumber ? 'Compare it with a number.' : 'Compare it with a quoted string, by =, !=, LIKE or ILIKE.',
    )
  if (operator.endsWith('LIKE')) return like(String(wanted), operator === 'ILIKE')
  return (value) =>
    value !== undefined && operator.includes('<=>'.charAt(compare(value, wanted) + 1)) !== isNegated
}

/** Finds the parts between the "%" one after the other. One regular expression could take exponential time. */
function like(pattern: string, ignoresCase: boolean): (value: Value) => boolean {
  if (pattern.length > 500) throw invalid('A LIKE pattern can have at most 500 characters.', 'Shorten it.')
  const parts = `^${pattern.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&').replaceAll('_', '.')}$`
    .split('%')
    .map((part) => new RegExp(part, ignoresCase ? 'gisu' : 'gsu'))
  return (value) =>
    value !== undefined &&
    parts.every((part, at) => {
      part.lastIndex = parts[at - 1]?.lastIndex ?? 0
      return part.test(String(value))
    })
}
