import { pinnedTag } from '../../../contract/tracking/run.ts'
import { pointBytes } from '../points.ts'
import { intact } from './checksums.ts'
import type { Connection } from './connection.ts'

export interface RunHistory {
  readonly n: number
  readonly id: string
  readonly name: string
  readonly owner: string
  readonly workload: string | null
  /** Milliseconds since 1970. */
  readonly ended: number
  readonly bytes: number
}

/** Returns the runs after a row number that have ended, are not pinned, and have more than their last values. */
export const expirableHistories = (db: Connection, after: number, until = Infinity): RunHistory[] =>
  db.all(
    `SELECT runs.n, id, name, owner, workload, max(coalesce(end_time, start_time), max(max_time)) AS ended,
       sum(count - 1) * ${pointBytes} AS bytes
     FROM runs CROSS JOIN series ON run = runs.n
     WHERE runs.n > ? AND runs.n <= ? AND kind = 'run' AND status NOT IN ('RUNNING', 'SCHEDULED') AND count > 1
       AND ${intact.runs}
       AND NOT EXISTS (SELECT 1 FROM fields WHERE run = runs.n AND kind = 'tag' AND key = ?)
     GROUP BY runs.n ORDER BY runs.n LIMIT 500`,
    ...[after, until, pinnedTag],
  )

/** Returns the bytes that runs take in the database, without their files. */
export const sizesByProject = (db: Connection) =>
  db.all<{ owner: string; project: number; bytes: number }>(
    'SELECT owner, project, sum(field_bytes + data_bytes) AS bytes FROM runs GROUP BY owner, project',
  )
