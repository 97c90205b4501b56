import { zstdDecompressSync } from 'node:zlib'
import { ProblemError } from '../../../contract/api/problem.ts'
import { heartbeatAttribute } from '../../../contract/tracking/run.ts'
import type { MediaRequest } from '../../../contract/tracking/media.ts'
import type { TrackingBatchRow } from '../../state/tracking/rows.ts'
import type { Point } from '../points.ts'
import { wandbHistory } from '../wandb/history.ts'
import { wandbFiles, wandbRun, wandbRuns } from '../wandb/runs.ts'
import { wandbRunsNamed, wandbSearch } from '../wandb/search.ts'
import { intact, verifiedRows, verifyAll } from './checksums.ts'
import type { Connection } from './connection.ts'
import { content } from './content.ts'
import { blobsAfter, childrenOf, fileOf, filesIn } from './files.ts'
import { changedSettingsIn, taskRuns } from './loggers.ts'
import { sampleJoined } from './joined-series.ts'
import { mediaKeys, mediaOf } from './media.ts'
import { projectsAfterMove } from './moves.ts'
import { discardPreview, extendPreview, type PreviewStep } from './preview.ts'
import { countWorkloadRuns, nestedRuns, objective, results, workloadSeries } from './results.ts'
import { expirableFiles, expirableHistories, sizesByProject } from './retention.ts'
import { headerOf, type LostPart, requireComplete, runOf } from './runs.ts'
import { tableKeys, tableRows } from './run-table.ts'
import { salvage } from './salvage.ts'
import { search, searchTrainings } from './search.ts'
import { pageOfPoints, sample, seriesOf, type Window } from './series.ts'
import { groupStatistics } from './statistics.ts'
import {
  filesOfRuns,
  hasLiveRuns,
  protectedRuns,
  runOwners,
  runsOfOwner,
  sizesOfRuns,
  trashedRuns,
} from './trash.ts'
import { applyBatches } from './writes.ts'
import { jobsWithRuns, runGroups } from './handover.ts'

/** Lets an operation take a run's ID instead of its row number. It fails if the run has lost what it `needs`. */
const byId =
  <Args extends unknown[], Result>(
    operation: (db: Connection, run: number, ...args: Args) => Result,
    needs?: LostPart,
  ) =>
  (db: Connection, id: string, ...args: Args): Result => {
    const run = headerOf(db, id)?.n ?? 0
    if (needs) requireComplete(db, run, needs)
    return operation(db, run, ...args)
  }

/** The stored size of the media in one reply. */
const mediaReplyBytes = 4 << 20

const applied = (db: Connection) => verifiedRows<{ applied: number }>(db, 'progress', 0)[0]?.applied ?? 0

/** The name and the arguments of a query. */
export type Read = readonly [name: string, args: unknown[]]

/** The operations that only a database's own agent may call. */
const upkeep = {
  apply: applyBatches,
  /** Applies the new batches of a segment. Returns the index and the outcomes of each. */
  applySegment(db: Connection, segment: Uint8Array) {
    const index = applied(db)
    const all = JSON.parse(zstdDecompressSync(segment).toString()) as TrackingBatchRow[]
    const batches = all.filter((batch) => batch.resource_version > index)
    // A restored database can be between two batches, because a backup exports it after the state.
    if (!batches[0] || batches[0].previous > index)
      throw new Error(`the segment does not follow batch ${index}`)
    const outcomes = applyBatches(db, batches)
    return batches.map((batch, at) => [batch.resource_version, outcomes[at] ?? []] as const)
  },
  /** Extends the preview, and then runs a query in it. */
  preview(db: Connection, step: PreviewStep, read?: Read) {
    const reply = extendPreview(db, step)
    return { ...reply, result: reply.outcomes && read && perform(db, read[0] as Operation, read[1]) }
  },
  skipTo: (db: Connection, index: number) => void db.run('UPDATE progress SET applied = ?', index),
  verify: (db: Connection) => verifyAll(db),
  salvage,
  exportTo(db: Connection, file: string) {
    verifyAll(db)
    db.run('VACUUM INTO ?', file)
  },
  /** After a restore, records that one node has the files with these digests. Returns the number of other files. */
  resetHolders(db: Connection, node: string, digests: ReadonlySet<string>) {
    db.run("UPDATE files SET holders = ''")
    for (const sha256 of digests) db.run('UPDATE files SET holders = ? WHERE sha256 = ?', node, sha256)
    return db.column<number>("SELECT count(*) FROM files WHERE holders = ''")[0]
  },
  /** Makes everything durable, with one synced commit. Returns the applied index. */
  sync(db: Connection) {
    const [version = 0] = db.column<number>('PRAGMA user_version')
    db.exec(`PRAGMA synchronous = FULL; PRAGMA user_version = ${1 - version}; PRAGMA synchronous = NORMAL`)
    return applied(db)
  },
}

const queries = {
  applied,
  header: headerOf,
  run: runOf,
  /** Like `run`, but on the thread for queries. */
  largeRun: runOf,
  search,
  searchTrainings,
  groupStatistics,
  tableKeys,
  tableRows,
  file: byId(fileOf),
  files: byId(filesIn, 'files'),
  children: byId(childrenOf, 'files'),

  history: byId((db, run, key: string, limit: number, after?: Point) => {
    const series = seriesOf(db, run, key)
    return series ? pageOfPoints(db, series, limit, after) : []
  }, 'metrics'),

  series: (db: Connection, runs: readonly string[], key: string, window: Window, xKey?: string) =>
    runs.flatMap((run) => {
      const row = byId(seriesOf, 'metrics')(db, run, key)
      if (!row) return []
      const axis = xKey && seriesOf(db, row.run, xKey)
      const points = axis ? sampleJoined(db, row, axis, window) : xKey ? [] : sample(db, row, window)
      return [{ run, key, count: row.count, start_time: row.min_time, points }]
    }),

  mediaKeys: (db: Connection, runs: readonly string[]) =>
    mediaKeys(db, new Map(runs.map((id) => [id, headerOf(db, id)?.n ?? 0]))),
  media: (db: Connection, runs: readonly string[], query: Omit<MediaRequest, 'runs'>) =>
    runs.flatMap((run) => {
      const found = byId(mediaOf, 'media')(db, run, query, mediaReplyBytes / runs.length)
      return found ? [{ run, ...found }] : []
    }),

  wandbSearch,
  wandbRunsNamed,
  wandbRun,
  wandbRuns,
  wandbHistory,
  wandbFiles: byId(wandbFiles, 'files'),

  workloadSeries,
  results,
  objective,
  nestedRuns,
  countWorkloadRuns,
  taskRuns,
  changedSettings: byId(changedSettingsIn),
  projectsAfterMove,
  runGroups,
  jobsWithRuns,

  keys(db: Connection, project: number) {
    const runs = "runs WHERE project = ?1 AND kind = 'run' AND deleted_at ISNULL"
    const newest = `(SELECT n FROM (SELECT n, sum(field_bytes) OVER (ORDER BY start_time DESC, n) AS bytes FROM
      (SELECT * FROM ${runs} ORDER BY start_time DESC LIMIT 1000)) WHERE bytes < 50e6)`
    let truncated = !!db.get(`SELECT 1 FROM ${runs} AND n NOT IN ${newest} LIMIT 1`, project)
    const keysIn = (table: string, order: string) => {
      const keys = db.column<string>(
        `SELECT key FROM ${table} AND check_time() AND run IN ${newest}
         GROUP BY key ORDER BY ${order} count(*) DESC, key LIMIT 2001`,
        project,
      )
      truncated ||= keys.length > 2000
      return keys.slice(0, 2000)
    }
    return {
      params: keysIn("fields WHERE kind = 'param'", 'min(value) = max(value),'),
      metrics: keysIn('series WHERE true', ''),
      tags: keysIn("fields WHERE kind = 'tag'", ''),
      ...(truncated && { truncated }),
    }
  },

  counts: (db: Connection) =>
    db.all<{ project: number; runs: number; last_start_time: number }>(
      `SELECT project, count(*) AS runs, max(start_time) AS last_start_time FROM runs
       WHERE kind = 'run' AND deleted_at ISNULL GROUP BY project`,
    ),

  trashedRuns,
  runOwners,
  runsOfOwner,
  hasLiveRuns,
  protectedRuns,
  sizesOfRuns,
  filesOfRuns,

  usage: (db: Connection) =>
    db
      .all<{ owner: string; total: number }>(
        `SELECT owner, bytes + file_bytes AS total FROM usage WHERE total AND ${intact.usage} ORDER BY owner`,
      )
      .map(({ owner, total }) => [owner, total] as const),

  sizesByProject,
  expirableHistories,
  expirableFiles,
  hasRuns: (db: Connection, workload: string, task: string) =>
    !!db.get('SELECT 1 FROM runs WHERE workload = ? AND task = ? LIMIT 1', workload, task),
  awaitedTasks: (db: Connection) =>
    db.column<string>(`SELECT DISTINCT task FROM runs WHERE awaits_task AND ${intact.runs}`),
  /** Returns some of the running runs whose last heartbeat was before a time, and the time of that heartbeat. */
  silentRuns: (db: Connection, time: number) =>
    db.all<{ id: string; seen: number }>(
      `SELECT id, number AS seen FROM runs CROSS JOIN fields ON run = n AND fields.kind = 'attribute' AND key = ?
       WHERE status = 'RUNNING' AND deleted_at ISNULL AND number < ? LIMIT 100`,
      ...[heartbeatAttribute, time],
    ),
  /** Seeks once per project, whereas DISTINCT would visit every run. */
  projects: (db: Connection) =>
    db.column<number>(
      `WITH RECURSIVE found(number) AS (SELECT min(project) FROM runs UNION ALL
         SELECT (SELECT min(project) FROM runs WHERE project > number) FROM found WHERE number NOT NULL)
       SELECT number FROM found WHERE number NOT NULL`,
    ),
  /** Returns some of the runs that were deleted before a time, or whose project is one of these. */
  expired: (db: Connection, time: number) =>
    db.all<{ id: string; project: number }>(
      `SELECT id, project FROM runs WHERE deleted_at < ? AND ${intact.runs} LIMIT 100`,
      time,
    ),
  blobs: blobsAfter,
  content,
}

/** Everything that can be done with a run database. Arguments and results are copied between threads. */
const operations = { ...upkeep, ...queries }

export const isQuery = (name: string): name is keyof typeof queries => Object.hasOwn(queries, name)

export type Operation = keyof typeof operations
export type ArgsOf<K extends Operation> =
  Parameters<(typeof operations)[K]> extends [Connection, ...infer Args] ? Args : never
export type ResultOf<K extends Operation> = ReturnType<(typeof operations)[K]>

export function perform(db: Connection, name: Operation, args: unknown[]): unknown {
  const work = () => (operations[name] as (db: Connection, ...args: unknown[]) => unknown)(db, ...args)
  if (['apply', 'applySegment', 'skipTo', 'resetHolders', 'sync'].includes(name)) discardPreview(db)
  return ['sync', 'exportTo', 'salvage', 'preview'].includes(name) ? work() : db.transaction(work)
}

/** Returns an error in a form that survives being copied between threads. */
export const failureOf = (error: unknown) =>
  error instanceof ProblemError
    ? { problem: error.toProblem() }
    : { error: error instanceof Error ? error.message : String(error), isCorrupt: isDamage(error) }

/** Recognizes a malformed file, an unreadable sector and a changed schema. See https://sqlite.org/rescode.html. */
function isDamage(error: unknown): boolean {
  const { errcode = 0, message = '' } = error as { errcode?: number; message?: string }
  if (errcode === 1) return /^(no such (column|table|index)|unsupported file format)/.test(message)
  return [11, 26].includes(errcode & 0xff) || [266, 8458].includes(errcode)
}
