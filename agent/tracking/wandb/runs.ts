// Runs in the shape of wandb's schema, whichever library has logged them.
import { crashedTag, heartbeatAttribute } from '../../../contract/tracking/run.ts'
import { intact } from '../sqlite/checksums.ts'
import type { Connection } from '../sqlite/connection.ts'
import { headerOf, type RunHeader } from '../sqlite/runs.ts'
import type { SeriesRow } from '../sqlite/series.ts'
import { objectText } from './json-text.ts'
import { firstBlockStep } from './row-blocks.ts'
import { columnsOf, newRow } from './series-rows.ts'

/** The runs of a project, by its number, or only those of one workload in it. */
export interface Scope {
  readonly project: number
  readonly workload?: string | undefined
}
export type BriefHeader = Pick<
  RunHeader,
  'n' | 'id' | 'name' | 'owner' | 'status' | 'start_time' | 'end_time'
> & {
  /** Set in a search. The runs that it finds are verified when they are read. */
  readonly skipsChecksums?: 1
}

/** A page ends early when its runs take about this many bytes. */
const pageBytes = 4 << 20
const pythonConstants = new Map(Object.entries({ True: 'true', False: 'false', None: 'null' }))

/** Other loggers store parameters as strings. Python prints no number as 007 or 3.10, so these stay strings. */
const paramText = (value: string) =>
  /^(true|false|-?(0|[1-9]\d{0,99})(\.(0|\d{0,30}[1-9]))?(e[+-]\d+)?)$/.test(value)
    ? value
    : (pythonConstants.get(value) ?? JSON.stringify(value))

const lastValues = (columns: ReturnType<typeof columnsOf>) =>
  columns.flatMap(({ key, series }) => (series ? [[key, String(series.last ?? NaN)] as const] : []))

const selectField = 'SELECT value FROM fields WHERE run = ? AND kind = ? AND key = ?'
const selectIntactField = `${selectField} AND ${intact.fields}`
const storedField = (db: Connection, run: BriefHeader, kind: string, key: string) =>
  db.column<string>(run.skipsChecksums ? selectField : selectIntactField, run.n, kind, key)[0]
const inKeys = 'key IN (SELECT value FROM json_each(?2))'
const tag = (key: string) => (db: Connection, run: BriefHeader) => storedField(db, run, 'tag', key)

/**
 * Each reads one field of a run. Times are milliseconds since 1970. The config and the summary are JSON, and can lack
 * the keys that are not in `keys`, a JSON list.
 */
export const runFields = {
  name: (db, run) => storedField(db, run, 'tag', 'wandb.id') ?? run.id,
  displayName: (_, run) => run.name,
  username: (_, run) => run.owner,
  group: tag('wandb.group'),
  jobType: tag('wandb.job_type'),
  notes: tag('mlflow.note.content'),
  commit: tag('mlflow.source.git.commit'),
  tags: (db, run) => JSON.parse(storedField(db, run, 'attribute', 'wandb.tags') ?? '[]') as string[],
  state: (db, run) =>
    run.status === 'FAILED' && storedField(db, run, 'tag', crashedTag)
      ? 'crashed'
      : run.status.toLowerCase().replace('scheduled', 'pending'),
  createdAt: (_, run) => run.start_time,
  heartbeatAt: (db, run) =>
    Number(storedField(db, run, 'attribute', heartbeatAttribute) ?? run.end_time ?? run.start_time),
  config: (db, run, keys?: string) =>
    storedField(db, run, 'attribute', 'wandb.config') ??
    objectText(
      db
        .all<Record<'key' | 'value', string>>(
          `SELECT key, value FROM fields WHERE run = ? AND kind = 'param' AND ${keys ? inKeys : '?2 ISNULL'} AND ${run.skipsChecksums ?? intact.fields}`,
          run.n,
          keys ?? null,
        )
        .map(({ key, value }) => [key, `{"value":${paramText(value)}}`]),
    ),
  summaryMetrics(db, run, keys?: string) {
    const sent = storedField(db, run, 'attribute', 'wandb.summary')
    // A summary that has grown too large is no longer saved.
    if (sent && !storedField(db, run, 'attribute', 'wandb.summary_outdated')) return sent
    const columns =
      keys && !keys.includes('"_')
        ? db
            .all<SeriesRow>(
              `SELECT key, last, step, time FROM series WHERE run = ? AND ${inKeys}`,
              run.n,
              keys,
            )
            .map((series) => ({ key: series.key, series }))
        : columnsOf(db, run)
    const last = columns.flatMap(({ series }) => series ?? []).sort((a, b) => b.step - a.step)[0]
    return objectText([...(last ? newRow(run, last.step, last.time) : []), ...lastValues(columns)])
  },
} satisfies Record<string, (db: Connection, run: BriefHeader) => unknown>

/** Returns a run. `historyKeys` is JSON, and `scan_history` ends at its `lastStep`. */
export function wandbRun(db: Connection, id: string) {
  const run = headerOf(db, id)
  if (run?.kind !== 'run' || run.deleted_at !== null) return undefined
  const fields = Object.fromEntries(Object.entries(runFields).map(([key, read]) => [key, read(db, run)]))
  const progress = JSON.parse(storedField(db, run, 'attribute', 'wandb.progress') ?? '{}') as {
    lines?: number
    step?: number
  }
  const columns = columnsOf(db, run)
  const lastOfMedia = (key: string) =>
    db.column<number>('SELECT max(step) FROM media WHERE run = ? AND key = ?', run.n, key)[0] ?? 0
  const lastStep = columns.reduce(
    (last, { key, series }) => Math.max(last, series?.step ?? lastOfMedia(key)),
    firstBlockStep(db, run.n) < Infinity ? (progress.step ?? 0) : -1,
  )
  const keys = columns.map(
    ({ key, series }) =>
      [key, { typeCounts: series ? [{ type: 'number', count: series.count }] : [] }] as const,
  )
  return {
    ...(fields as { [K in keyof typeof runFields]: ReturnType<(typeof runFields)[K]> }),
    id: run.id,
    projectId: run.project,
    workload: run.job?.experiment,
    fileCount: run.files,
    systemMetrics: objectText(lastValues(columnsOf(db, run, true))),
    historyLineCount:
      progress.lines || columns.reduce((max, { series }) => Math.max(max, series?.count ?? 0), 0),
    historyKeys: JSON.stringify({ lastStep, keys: Object.fromEntries(keys) }),
  }
}
export type WandbRun = NonNullable<ReturnType<typeof wandbRun>>

/** Returns those of the runs that are still in the scope, and how many IDs it has `used` for that. */
export function wandbRuns(db: Connection, { project, workload }: Scope, ids: readonly string[]) {
  const runs: WandbRun[] = []
  let used = 0
  for (let bytes = 0; used < ids.length && bytes < pageBytes; db.checkTime()) {
    const run = wandbRun(db, ids[used++] ?? '')
    if (run?.projectId !== project || (workload && run.workload !== workload)) continue
    runs.push(run)
    bytes += JSON.stringify(run).length
  }
  return { runs, used }
}

/** Returns a run's files that follow the path `after`. They have one of `names`, if any, and match a LIKE `pattern`. */
export const wandbFiles = (
  db: Connection,
  run: number,
  query: { names: readonly string[]; pattern: string; after: string; limit: number },
) =>
  db.all<{ path: string; bytes: number }>(
    `SELECT path, bytes FROM files WHERE run = ?1 AND path > ?3 ${query.names.length ? 'AND path IN (SELECT value FROM json_each(?2))' : 'AND ?2 NOTNULL'}
       AND check_time() AND path LIKE ?4 ESCAPE '\\' AND ${intact.files} ORDER BY path LIMIT ?5`,
    ...[run, JSON.stringify(query.names), query.after, query.pattern, query.limit],
  )
