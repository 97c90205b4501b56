import { parentTag } from '../../../contract/tracking/run.ts'
import type { Connection } from './connection.ts'
import { store } from './fields.ts'
import { headerOf, type RunHeader } from './runs.ts'

/** Returns the key of the attribute that a run has for each project that its clients may believe it is in. */
export const formerProjectKey = (project: number) => `project:${project}`

/** Returns the projects that have runs of a task which its clients may believe to be in one of `former`. */
export const projectsAfterMove = (
  db: Connection,
  workload: string,
  task: string,
  former: readonly number[],
) =>
  db.column<number>(
    `SELECT DISTINCT project FROM runs CROSS JOIN fields ON run = n
     WHERE workload = ? AND task = ? AND fields.kind = 'attribute' AND key > 'project:' AND key < 'project;'
       AND key IN (SELECT value FROM json_each(?))`,
    ...[workload, task, JSON.stringify(former.map(formerProjectKey))],
  )

/**
 * Moves a run to a project, with the nested runs, logged models, artifacts and aliases that have its owner and project.
 * Looks for nested runs only after the row number `after`.
 */
export function moveRun(db: Connection, run: RunHeader, project: number, after: number): void {
  if (project === run.project) return
  const nested = db.all<{ id: string; parent: string }>(
    `SELECT id, value AS parent FROM runs ${after ? 'NOT INDEXED' : ''} CROSS JOIN fields ON run = n
     WHERE n > ? AND project = ? AND owner = ? AND runs.kind = 'run' AND fields.kind = 'tag' AND key = '${parentTag}'
     ORDER BY n`,
    ...[after, run.project, run.owner],
  )
  const children = Map.groupBy(nested, ({ parent }) => parent)
  const ids = new Set([run.id])
  for (const id of ids) {
    for (const child of children.get(id) ?? []) ids.add(child.id)
    db.run(
      'UPDATE runs SET project = ?2 WHERE (id = ?1 OR source_run = ?1) AND +project = ?3 AND owner = ?4',
      ...[id, project, run.project, run.owner],
    )
    store(db, headerOf(db, id) as RunHeader, [['attribute', formerProjectKey(run.project), '']])
  }
}
