// A job that is resumed or retried can start a new run, which names the earlier one. Whether both are one training is
// decided when they are read, because a run's parameters and steps arrive after its start.
import { type MetricSummary, previousTag, type Run, type RunJob } from '../../../contract/tracking/run.ts'
import { usePrefix } from '../../../contract/workload/task-use.ts'
import { jsonValue } from '../points.ts'
import { isLength, isSetting, isTotalLength, partsOfCommand } from '../settings.ts'
import { spellingOf } from '../spelling.ts'
import type { Connection } from './connection.ts'
import { loggersOf } from './loggers.ts'

interface Part {
  readonly n: number
  readonly id: string
  readonly task: string
  readonly status: string
  readonly job: string | null
}

interface Summarized {
  readonly n: number
  readonly metrics: readonly (readonly [key: string, summary: MetricSummary])[]
}

export type Link = NonNullable<Run['previous']> & { readonly n: number }

/** The row numbers of the earlier parts of each continued training, by that of its last run. */
export type Chains = ReadonlyMap<number, readonly number[]>

const tagRow = `fields.kind = 'tag' AND key = '${previousTag}'`

/** A tag can be set by hand, and must not reveal or hide another user's run. */
const previousOf = (db: Connection, n: number) =>
  db.get<Part>(
    `SELECT earlier.n, earlier.id, earlier.task, earlier.status, earlier.job
     FROM fields CROSS JOIN runs AS later ON later.n = run CROSS JOIN runs AS earlier ON earlier.id = value
     WHERE run = ? AND ${tagRow} AND earlier.kind = 'run' AND earlier.deleted_at ISNULL AND earlier.n < later.n
       AND (earlier.owner, earlier.project) = (later.owner, later.project)`,
    n,
  )

const hasMetrics = (db: Connection, n: number) =>
  !!db.get(`SELECT 1 FROM series WHERE run = ? AND key NOT LIKE '${usePrefix}%'`, n)

/** Returns how a run relates to the one before it. A job that failed before it logged anything is skipped. */
export function linkOf(db: Connection, n: number): Link | undefined {
  let earlier = previousOf(db, n)
  while (earlier && !hasMetrics(db, earlier.n)) earlier = previousOf(db, earlier.n)
  if (!earlier) return undefined
  const later = db.get<Part>('SELECT n, id, task, status, job FROM runs WHERE n = ?', n) as Part
  const relation = relationOf(db, earlier, later)
  return relation && { n: earlier.n, run: earlier.id, relation }
}

function relationOf(db: Connection, earlier: Part, later: Part): Link['relation'] | undefined {
  const changed = db
    .all<Record<'key' | 'before' | 'after', string>>(
      `SELECT a.key, a.value AS before, b.value AS after FROM fields AS a CROSS JOIN fields AS b USING (kind, key)
       WHERE a.run = ? AND b.run = ? AND kind = 'param' AND a.value <> b.value`,
      ...[earlier.n, later.n],
    )
    .flatMap(({ key, before, after }) => (spellingOf(before) === spellingOf(after) ? [] : key))
  const shared = db.all<{ goesOn: number }>(
    `SELECT b.min_step > a.min_step OR key = 'epoch' AND b.min > a.min AS goesOn
     FROM series AS a CROSS JOIN series AS b USING (key) WHERE a.run = ? AND b.run = ? AND key NOT LIKE '${usePrefix}%'`,
    ...[earlier.n, later.n],
  )
  const isOther = changed.some(isSetting) || !shared.length
  const stepsGoOn = shared.some((one) => one.goesOn)
  if (isOther) return earlier.task === later.task ? undefined : 'changed'
  // After a retry, a script with several folds goes on with the next one, or repeats the finished one. Files do not say
  // that they have finished.
  if (earlier.task === later.task)
    return stepsGoOn && !Object.values(loggersOf(db, earlier.n)).some(({ status }) => status)
      ? 'continued'
      : 'unsure'
  const keys = db.column<string>("SELECT key FROM fields WHERE run = ? AND kind = 'param'", later.n)
  if (keys.some(isTotalLength) && changed.some(isLength) && !changed.some(isTotalLength)) return 'changed'
  const before = commandOf(earlier)
  const after = commandOf(later)
  const goesOn =
    earlier.status !== 'FINISHED' || changed.some(isLength) || before.length !== after.length || stepsGoOn
  return goesOn && before.settings === after.settings ? 'continued' : 'unsure'
}

const commandOf = ({ job }: Part) =>
  partsOfCommand((JSON.parse(job ?? 'null') as RunJob | null)?.command ?? [])

/** Returns the links of the active runs in these projects, by row number, oldest first. */
export function linksIn(db: Connection, projects: readonly number[]): Map<number, Link> {
  const linked = db.column<number>(
    `SELECT n FROM runs CROSS JOIN fields ON run = n AND ${tagRow}
     WHERE project IN (SELECT value FROM json_each(?)) AND runs.kind = 'run' AND deleted_at ISNULL ORDER BY n`,
    JSON.stringify(projects),
  )
  const links = new Map<number, Link>()
  for (const n of linked) {
    db.checkTime()
    const link = linkOf(db, n)
    if (link) links.set(n, link)
  }
  return links
}

export function chainsOf(links: ReadonlyMap<number, Link>): Chains {
  const chains = new Map<number, number[]>()
  for (const [n, link] of links)
    if (link.relation === 'continued') chains.set(n, [link.n, ...(chains.get(link.n) ?? [])])
  for (const link of links.values()) if (link.relation === 'continued') chains.delete(link.n)
  return chains
}

/** A training's best value may be in one of its earlier `parts`. */
export function withExtremesOf<Stored extends Summarized>(
  db: Connection,
  run: Stored,
  parts: readonly number[],
): Stored {
  const rows = db.all<{ key: string; min: number | null; max: number | null }>(
    'SELECT key, min(min) AS min, max(max) AS max FROM series WHERE run IN (SELECT value FROM json_each(?)) GROUP BY key',
    JSON.stringify([run.n, ...parts]),
  )
  const extremes = new Map(
    rows.map(({ key, min, max }) => [key, { min: jsonValue(min ?? NaN), max: jsonValue(max ?? NaN) }]),
  )
  return { ...run, metrics: run.metrics.map(([key, summary]) => [key, { ...summary, ...extremes.get(key) }]) }
}
