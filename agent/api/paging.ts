import { z } from 'zod'
import { parseJson } from '../../contract/grammar/json.ts'
import { ProblemError } from '../../contract/index.ts'

export interface PageQuery {
  readonly page_size: number
  readonly page_token?: string | undefined
}

export interface Page<T> {
  items: T[]
  next_page_token: string | null
  /** The resource version of the first page. A watch from it includes every change made between pages. */
  resource_version: number
}

/** Encodes a page token. It is opaque to clients and holds the last key, never an offset. */
export function writeToken(cursor: object): string {
  return Buffer.from(JSON.stringify(cursor)).toString('base64url')
}

export function readToken<T extends z.ZodType>(shape: T, token: string | undefined): z.output<T> | undefined {
  if (token === undefined) return undefined
  const parsed = shape.safeParse(parseJson(Buffer.from(token, 'base64url').toString('utf8')))
  if (parsed.success) return parsed.data
  throw new ProblemError('invalid_request', 'The page token is not valid for this list.', {
    errors: [{ pointer: '/query/page_token', message: 'expected the next_page_token of an earlier page' }],
  })
}

export const Position = z.strictObject({ version: z.int().min(0), after: z.string().max(300) })

/** Returns a page of `rows` in the order of their keys, which must be unique. */
export function pageOf<R, T>(
  rows: Iterable<R>,
  query: PageQuery,
  order: 'ascending' | 'descending',
  keyOf: (row: R) => string,
  view: (row: R) => T,
  version: number,
): Page<T> {
  const position = readToken(Position, query.page_token)
  const precedes = (a: string, b: string) => (order === 'ascending' ? a < b : a > b)
  const rest = [...rows]
    .filter((row) => !position || precedes(position.after, keyOf(row)))
    .sort((a, b) => (precedes(keyOf(a), keyOf(b)) ? -1 : 1))
  const items = rest.slice(0, query.page_size)
  const last = items.at(-1)
  const resource_version = position?.version ?? version
  const more = last !== undefined && items.length < rest.length
  return {
    items: items.map(view),
    next_page_token: more ? writeToken({ version: resource_version, after: keyOf(last) }) : null,
    resource_version,
  }
}
