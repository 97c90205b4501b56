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

/** A logged model follows its run. The parameter is a JSON list of workloads, or NULL for all runs. */
const isSelected = `(?1 ISNULL OR (SELECT one.workload FROM runs AS one WHERE one.id = coalesce(runs.source_run, runs.id))
  IN (SELECT value FROM json_each(?1)))`

export const runGroups = (db: Connection, workloads?: readonly string[]): RunGroup[] =>
  db.all(
    `SELECT project, owner, ${stays} AS stays, sum(kind = 'run') AS count,
       sum(field_bytes + data_bytes + file_bytes) AS bytes FROM runs WHERE ${isSelected} GROUP BY 1, 2, 3`,
    workloads ? JSON.stringify(workloads) : null,
  )

/** Returns the IDs of the workloads that have runs in a project. */
export const jobsWithRuns = (db: Connection, project: number): string[] =>
  db
    .all<{ workload: string }>(
      'SELECT DISTINCT workload FROM runs WHERE project = ? AND workload NOTNULL AND deleted_at ISNULL',
      project,
    )
    .map(({ workload }) => workload)

export function handOver(
  db: Connection,
  {
    project,
    from,
    to,
    workloads,
  }: { project: number; from: string; to: string; workloads?: readonly string[] },
): void {
  const moved = db.all<{ bytes: number; file_bytes: number }>(
    `UPDATE runs SET owner = ?2 WHERE project = ?3 AND owner = ?4 AND ${isSelected} AND ${stays} ISNULL
     RETURNING field_bytes + data_bytes AS bytes, file_bytes`,
    ...[workloads ? JSON.stringify(workloads) : null, to, project, from],
  )
  const bytes = moved.reduce((sum, run) => sum + run.bytes, 0)
  const fileBytes = moved.reduce((sum, run) => sum + run.file_bytes, 0)
  addUsage(db, from, -bytes, -fileBytes)
  addUsage(db, to, bytes, fileBytes)
}
