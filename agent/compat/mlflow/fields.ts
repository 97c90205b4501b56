// Requests are Protocol Buffers messages as JSON (https://protobuf.dev/programming-guides/json/), or as a URL's query.
import { z } from 'zod'
import { line } from '../../../contract/index.ts'
import { isInside } from '../../../contract/grammar/text.ts'
import type { Field } from '../../state/state.ts'
import type { StoredRun } from '../../tracking/sqlite/runs.ts'

/** A 64-bit integer can also arrive as a string. */
export const integer = (range = z.int()) =>
  z.preprocess((value) => (typeof value === 'string' && value ? Number(value) : value), range)

/** In a query, a list of one item looks like that item. */
export const list = <T extends z.ZodType>(item: T, max: number) =>
  z.preprocess((value) => (typeof value === 'string' ? [value] : value), z.array(item).max(max)).default([])

export const ExperimentId = integer(z.int('expected an experiment ID, which is a number'))
export const RunId = z.string().regex(/^[\w-]{1,100}$/, 'expected a run ID')
export const ModelId = z.string().regex(/^m-\w{1,100}$/, 'expected the ID of a logged model')
export const Title = line(500).regex(/\S/, 'expected a name')

/** A client sends many keys in one request, so the error names the wrong one. */
const invalidKey = (why: string) => ({
  error: ({ input }: { input?: unknown }) =>
    `invalid key ${JSON.stringify(String(input).slice(0, 100))}: ${why}`,
})

export const Key = z
  .string()
  .regex(
    /^[\p{L}\p{N}_./: -]{1,250}$/u,
    invalidKey('expected 1 to 250 letters, digits, spaces or any of _ - . / :'),
  )
  .refine(
    (key) => !/[./]/.test(key) || isInside(key.replace(/\/$/, '')),
    invalidKey('must not have an empty, "." or ".." segment'),
  )

/** Long values are cut off, as in MLflow, so that a large configuration does not stop a training. */
const pair = (max: number) =>
  z.object({
    key: Key,
    value: z
      .string()
      .default('')
      .transform((value) => value.slice(0, max)),
  })
export const Param = pair(6000)
export const Tag = pair(8000)
export type Pair = z.output<typeof Tag>

export const View = z
  .enum(['ACTIVE_ONLY', 'DELETED_ONLY', 'ALL'])
  .default('ACTIVE_ONLY')
  .transform((view) => (({ ACTIVE_ONLY: 'active', DELETED_ONLY: 'deleted', ALL: 'all' }) as const)[view])

export const PageToken = z
  .string()
  .max(500)
  .transform((token) => token || undefined)
  .optional()

export const searchFields = {
  filter: z.string().max(64_000).default(''),
  order_by: list(line(300), 8),
  max_results: integer(z.int().min(1).max(50_000)).default(1000),
  page_token: PageToken,
}

export const toPairs = (record: Readonly<Record<string, string>> = {}): Pair[] =>
  Object.entries(record).map(([key, value]) => ({ key, value }))

export const toRecord = (pairs: readonly Pair[]) =>
  Object.fromEntries(pairs.map(({ key, value }) => [key, value]))

export const toFields = (kind: Field[0], pairs: readonly Pair[]) =>
  pairs.map(({ key, value }): Field => [kind, key, value])

export const pairsOf = ({ fields }: StoredRun, kind: Field[0]): Pair[] =>
  fields.filter((field) => field.kind === kind).map(({ key, value }) => ({ key, value }))
