// Searches projects and models, which are in memory. Runs are searched in their database.
import { z } from 'zod'
import { limits, ProblemError } from '../../../contract/index.ts'
import { UserSlots } from '../../api/access/user-slots.ts'
import { readToken, writeToken } from '../../api/paging.ts'
import { type Column, type Condition, parseFilter, parseOrdering } from '../../tracking/filter.ts'
import { invalid } from './errors.ts'
import type { Pair, searchFields } from './fields.ts'
import { route } from './route.ts'

type Value = string | number | undefined
type Tagged = { readonly tags: readonly Pair[] }
type Attributes<T> = Readonly<Record<string, (item: T) => Value>>

/** MLflow stores prompts as models with this tag. Its clients expect other models to match `!= 'true'`. */
export const promptTag = 'mlflow.prompt.is_prompt'
const Cursor = z.strictObject({ offset: z.int().min(0) })
const timeLimitMs = 250
const turns = new UserSlots(1, 'searches in progress on one agent', limits.waitingRequestsPerUser)

/** Like `route`, for a handler that blocks the event loop. Each user gets at most a fifth of the loop's time. */
export const searchRoute: typeof route = (access, shape, handle) =>
  route(access, shape, async (input, context) => {
    const release = await turns.wait(context.caller.user)
    const began = performance.now()
    try {
      return handle(input, context)
    } finally {
      setTimeout(release, 4 * (performance.now() - began))
    }
  })

/** Returns a page of the matching items. `ties` follows the query's order. Throws ProblemError `invalid_request`. */
export function search<T extends Tagged>(
  all: readonly T[],
  query: z.output<z.ZodObject<typeof searchFields>>,
  attributes: Attributes<T>,
  ties: readonly string[],
) {
  const deadline = performance.now() + timeLimitMs
  const timedReader = (column: Column) => {
    const read = reader(column, attributes)
    return (item: T) => {
      if (performance.now() < deadline) return read(item)
      throw new ProblemError('too_large', 'The search took too long.', { hint: 'Use a simpler filter.' })
    }
  }
  const tests = parseFilter(query.filter).map((one) => ({ read: timedReader(one), test: testOf(one) }))
  const order = [...query.order_by, ...ties].map(parseOrdering).map((one) => {
    const read = one.kind === 'tag' ? timedReader(one) : reader(one, attributes)
    return (a: T, b: T) => compare(read(a) ?? '', read(b) ?? '') * (one.descending ? -1 : 1)
  })
  const found = all.filter((item) => tests.every(({ read, test }) => test(read(item))))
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
