import { ProblemError } from '../../../contract/api/problem.ts'
import { quoteNonFinite } from '../../../contract/api/untrusted-json.ts'
import { expiredTag } from '../../../contract/tracking/run.ts'
import type { Connection } from '../sqlite/connection.ts'
import { fieldOf } from '../sqlite/fields.ts'
import { spread } from '../sqlite/media.ts'
import { headerOf, requireComplete } from '../sqlite/runs.ts'
import { membersOf, objectText, textAt } from './json-text.ts'
import { blockRows, firstBlockStep, type Selection, sharedAttribute } from './row-blocks.ts'
import { columnsOf, historyTooLarge, maxHistoryBytes, seriesRows } from './series-rows.ts'

/** Each request of the client adds a block, about 6,000 a day. Reading this many indexes takes about a second. */
const sampledBlocks = 10_000

const formats = {
  /** Each row is a string with JSON. */
  strings: (row: string) => JSON.stringify(row),
  /** Each row is an object, which can have a bare NaN or Infinity. */
  python: (row: string) => row,
  /** Each row is an object, in which NaN and Infinity are strings. */
  json: quoteNonFinite,
}

export interface HistoryQuery extends Selection {
  readonly samples: number
  readonly format: keyof typeof formats
  readonly isSystem?: boolean
}

/**
 * Returns up to `samples` evenly spaced rows of a run, as the text of a JSON list. Throws ProblemError `too_large`,
 * `data_expired` or `data_damaged`.
 */
export function wandbHistory(db: Connection, id: string, query: HistoryQuery): string {
  const { keys, samples, isSystem } = query
  const run = headerOf(db, id)
  if (!run) throw new ProblemError('not_found', `Run ${id} not found.`)
  for (const part of ['metrics', 'media'] as const) requireComplete(db, run.n, part)
  const usesBlocks = !isSystem && !fieldOf(db, id, 'attribute', sharedAttribute)
  const firstBlock = usesBlocks ? firstBlockStep(db, run.n) : Infinity
  const expired = firstBlock === Infinity && fieldOf(db, id, 'tag', expiredTag)
  if (expired)
    throw new ProblemError(
      'data_expired',
      `The history of run ${run.name} expired on ${expired} under the cluster's retention rules.`,
      {
        hint: 'Read its last values from `run.summary`.',
      },
    )
  // An old run can lack the blocks for its first steps.
  const early = { ...query, to: Math.min(query.to, firstBlock) }
  const sources = [
    seriesRows(db, run, early.from < early.to ? columnsOf(db, run, isSystem) : [], early, samples),
    ...(usesBlocks ? [blockRows(db, run.n, query, Math.max(samples, sampledBlocks))] : []),
  ]
  const wanted = spread(
    sources.flatMap(({ steps }) => steps),
    samples,
  )
  if (wanted.length > maxHistoryBytes / 16) throw historyTooLarge()
  const rows: string[] = []
  let bytes = 0
  for (const [at, source] of sources.entries())
    for (const whole of source.rowsAt(new Set(at ? wanted : wanted.filter((step) => step < early.to)))) {
      const row = keys ? pick(db, whole, keys) : whole
      if (!row) continue
      const text = formats[query.format](row)
      rows.push(text)
      if ((bytes += Buffer.byteLength(text)) > maxHistoryBytes) throw historyTooLarge()
    }
  return `[${spread(rows, samples).join()}]`
}

/** Returns a row with only these keys, or undefined if it lacks one. */
function pick(db: Connection, row: string, keys: readonly string[]): string | undefined {
  const members = membersOf(row)
  const picked = keys.map((key) => [key, db.checkTime() && textAt(members, key)] as const)
  return picked.every(([, text]) => text) ? objectText(picked) : undefined
}
