import type { Connection } from './connection.ts'
import { addUsage } from './fields.ts'

/** The runs of one owner in one project, with their logged models and artifacts. */
export interface RunGroup {
  readonly project: number
  readonly owner: string
  /** Why these runs cannot be handed over. */
  readonly stays: 'trash' | 'active' | null
  readonly count: number
  readonly bytes: number
}

const stays = `(SELECT max(CASE WHEN one.deleted_at NOTNULL THEN 'trash' WHEN one.awaits_task THEN 'active' END)
  FROM runs AS one WHERE one.id = coalesce(runs.source_run, runs.id))`

export const runGroups = (db: Connection): RunGroup[] =>
  db.all(
    `SELECT project, owner, ${stays} AS stays, sum(kind = 'run') AS count,
       sum(field_bytes + data_bytes + file_bytes) AS bytes FROM runs GROUP BY 1, 2, 3`,
  )

export function handOver(
  db: Connection,
  { project, from, to }: { project: number; from: string; to: string },
): void {
  const moved = db.all<{ bytes: number; file_bytes: number }>(
    `UPDATE runs SET owner = ? WHERE project = ? AND owner = ? AND ${stays} ISNULL
     RETURNING field_bytes + data_bytes AS bytes, file_bytes`,
    ...[to, project, from],
  )
  const bytes = moved.reduce((sum, run) => sum + run.bytes, 0)
  const fileBytes = moved.reduce((sum, run) => sum + run.file_bytes, 0)
  addUsage(db, from, -bytes, -fileBytes)
  addUsage(db, to, bytes, fileBytes)
}
