import { pinnedTag } from '../../../contract/tracking/run.ts'
import { pointBytes } from '../points.ts'
import { intact } from './checksums.ts'
import type { Connection } from './connection.ts'
import { isRowBlock, mediaBytes } from './media.ts'

/** The data of a run that a retention rule can delete. */
export interface ExpirableData {
  readonly n: number
  readonly id: string
  readonly name: string
  readonly owner: string
  readonly workload: string | null
  /** Milliseconds since 1970. */
  readonly ended: number
  readonly bytes: number
}

/** The attribute with the time of the last upload to an old run, such as an imported one. Its files age from then on. */
export const lateUploadKey = 'late_upload'

const isExpirable = (run: string) =>
  `${run}.status NOT IN ('RUNNING', 'SCHEDULED')
   AND NOT EXISTS (SELECT 1 FROM fields WHERE run = ${run}.n AND kind = 'tag' AND key = '${pinnedTag}')`

const rowBlocks = `FROM media WHERE run = runs.n AND ${isRowBlock}`

/** Returns the runs after a row number that have ended, are not pinned, and have row blocks or more than their last values. */
export const expirableHistories = (db: Connection, after: number, until = Infinity): ExpirableData[] =>
  db.all(
    `SELECT runs.n, id, name, owner, workload,
       max(coalesce(end_time, start_time), coalesce(max(max_time), (SELECT max(time) ${rowBlocks}))) AS ended,
       total(count - 1) * ${pointBytes} + (SELECT total(${mediaBytes}) ${rowBlocks}) AS bytes
     FROM runs LEFT JOIN series ON run = runs.n AND count > 1
     WHERE runs.n > ? AND runs.n <= ? AND kind = 'run' AND (count NOT NULL OR EXISTS (SELECT 1 ${rowBlocks}))
       AND ${intact.runs} AND ${isExpirable('runs')}
     GROUP BY runs.n ORDER BY runs.n LIMIT 500`,
    ...[after, until],
  )

/**
 * Like `expirableHistories`, for files and media. Each logged model and artifact is an item of its own, which its run
 * protects too, and whose age counts from the end of that run.
 */
export const expirableFiles = (db: Connection, after: number, until = Infinity): ExpirableData[] =>
  db.all(
    `SELECT runs.n, runs.id, coalesce(source.name || '/', '') || runs.name AS name, runs.owner, runs.workload,
       max(coalesce(runs.end_time, runs.start_time), coalesce(source.end_time, 0), coalesce(
         (SELECT number FROM fields WHERE run = runs.n AND kind = 'attribute' AND key = '${lateUploadKey}'), 0)) AS ended,
       runs.file_bytes + (SELECT total(${mediaBytes}) FROM media WHERE run = runs.n AND NOT ${isRowBlock}) AS bytes
     FROM runs LEFT JOIN runs AS source ON source.id = runs.source_run
     WHERE runs.n > ? AND runs.n <= ? AND (runs.files OR EXISTS (SELECT 1 FROM media WHERE run = runs.n AND NOT ${isRowBlock}))
       AND ${intact.runs} AND ${isExpirable('runs')} AND (source.n ISNULL OR ${isExpirable('source')})
     ORDER BY runs.n LIMIT 500`,
    ...[after, until],
  )

/** Returns the bytes that runs take in the database, without their files. */
export const sizesByProject = (db: Connection) =>
  db.all<{ owner: string; project: number; bytes: number }>(
    'SELECT owner, project, sum(field_bytes + data_bytes) AS bytes FROM runs GROUP BY owner, project',
  )
