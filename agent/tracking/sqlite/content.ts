import type { Connection } from './connection.ts'

/** One file of a run, or all other data of a user's live or deleted runs in a project. */
export interface RunContent {
  readonly owner: string
  readonly project: number
  readonly deleted: number
  readonly bytes: number
  readonly file?: { readonly id: string; readonly sha256: string; readonly holders: readonly string[] }
}

const columns = `owner, project, deleted_at NOTNULL OR EXISTS (SELECT 1 FROM runs AS whole WHERE whole.id = runs.source_run
  AND +whole.owner = runs.owner AND +whole.project = runs.project AND +whole.deleted_at NOTNULL) AS deleted`

/** Returns the 20,000 largest files, and the totals of the rest. */
export function content(db: Connection): RunContent[] {
  const groupOf = ({ owner, project, deleted }: RunContent) => `${owner} ${project} ${deleted}`
  const totals = db.all<RunContent>(
    `SELECT ${columns}, sum(field_bytes + data_bytes + file_bytes) AS bytes FROM runs GROUP BY owner, project, deleted`,
  )
  const files = db.all<RunContent & Record<'id' | 'sha256' | 'holders', string>>(
    `SELECT ${columns}, id, sha256, bytes, holders
     FROM (SELECT run, sha256, bytes, holders FROM files ORDER BY bytes DESC LIMIT 20000) CROSS JOIN runs ON n = run`,
  )
  const groups = Map.groupBy(files, groupOf)
  return [
    ...files.map(({ id, sha256, holders, ...rest }) => ({
      ...rest,
      file: { id, sha256, holders: holders.split(',') },
    })),
    ...totals.map((total) => ({
      ...total,
      bytes: (groups.get(groupOf(total)) ?? []).reduce((rest, { bytes }) => rest - bytes, total.bytes),
    })),
  ]
}
