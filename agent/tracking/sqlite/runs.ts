import type { StoredReason } from '../../../contract/api/reason.ts'
import type { MetricSummary } from '../../../contract/tracking/run.ts'
import type { Field, NewRun } from '../../state/rows/tracking.ts'
import { jsonValue } from '../points.ts'
import type { Connection } from './connection.ts'
import type { SeriesRow } from './series.ts'

/** A row of the table `runs`. `n` is its row number, which can be reused after the run is purged. */
export interface RunHeader extends NewRun {
  readonly n: number
  readonly end_time: number | null
  readonly deleted_at: number | null
  readonly reason: StoredReason | null
  readonly field_bytes: number
  readonly data_bytes: number
  readonly file_bytes: number
  readonly files: number
}

export interface StoredRun extends RunHeader {
  readonly fields: readonly { readonly kind: Field[0]; readonly key: string; readonly value: string }[]
  readonly metrics: readonly (readonly [key: string, summary: MetricSummary])[]
  /** The models that this run logged, oldest first. */
  readonly models: readonly { readonly id: string; readonly name: string }[]
}

export function headerOf(db: Connection, id: string): RunHeader | undefined {
  const row = db.get<{ job: string; reason: string }>('SELECT * FROM runs WHERE id = ?', id)
  const parse = (json: string) => JSON.parse(json) as unknown
  return row && ({ ...row, job: parse(row.job), reason: parse(row.reason) } as RunHeader)
}

/** Returns a run with all of its parameters, tags and metrics, or only those that have one of `keys`. */
export function runOf(db: Connection, id: string, keys?: readonly string[]): StoredRun | undefined {
  const header = headerOf(db, id)
  if (!header) return undefined
  const where = `run = ? ${keys ? 'AND key IN (SELECT value FROM json_each(?))' : ''}`
  const values = keys ? [header.n, JSON.stringify(keys)] : [header.n]
  const series = db.all<SeriesRow>(
    `SELECT key, last, step, time, min, max, count FROM series WHERE ${where}`,
    ...values,
  )
  const value = (stored: number | null) => jsonValue(stored ?? NaN)
  return {
    ...header,
    fields: db.all(`SELECT kind, key, value FROM fields WHERE ${where}`, ...values),
    metrics: series.map(({ key, last, step, time, min, max, count }) => [
      key,
      { last: value(last), step, time, min: value(min), max: value(max), count },
    ]),
    models: db
      .all<{ id: string; name: string }>(
        `SELECT id, name FROM runs INDEXED BY runs_by_source
         WHERE source_run = ? AND project = ? AND deleted_at ISNULL ORDER BY n DESC LIMIT 100`,
        ...[id, header.project],
      )
      .reverse(),
  }
}
