// The table of a paper: the mean and the standard deviation of each metric, over the runs with the same settings.
import { limits } from '../../../contract/api/limits.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import type { MetricStatistics, RunGroup } from '../../../contract/tracking/groups.ts'
import { usePrefix } from '../../../contract/workload/task-use.ts'
import { type Column, invalidSearch } from '../filter.ts'
import type { Connection } from './connection.ts'
import { matchesWith, type Search } from './search.ts'

interface Member {
  readonly n: number
  readonly values: string
  readonly status: string
  readonly code: string | null
}

/** Groups the matching runs by the values of `columns`. Throws ProblemError `invalid_request` or `too_large`. */
export function groupStatistics(db: Connection, search: Search, columns: readonly Column[]): RunGroup[] {
  const { rows, links } = matchesWith<Member>(
    db,
    search,
    (textOf) =>
      `n, status, json_array(${columns.map(textOf).join()}) AS "values", coalesce(job ->> 'code', job ->> '$.git.commit') AS code`,
  )
  if (rows.length > limits.exportedRuns)
    throw new ProblemError('too_large', `Cannot group more than ${limits.exportedRuns} runs at once.`, {
      hint: 'Select fewer projects, or add a filter.',
    })
  const groups = Array.from(
    Map.groupBy(rows, ({ values }) => values),
    ([text, members]): RunGroup => {
      const finished = members.filter(({ status }) => status === 'FINISHED')
      const averaged = new Set(finished.map(({ n }) => n))
      const repeated = repeatedSeeds(db, [...averaged])
      const isUnsure = (n: number) =>
        repeated.has(n) || (links.get(n)?.relation === 'unsure' && averaged.has(links.get(n)?.n ?? 0))
      return {
        values: JSON.parse(text) as RunGroup['values'],
        finished: finished.length,
        unfinished: members.length - finished.length,
        unsure: [...averaged].filter(isUnsure).length,
        code_versions: new Set(finished.flatMap(({ code }) => code ?? [])).size,
        metrics: metricsOf(db, [...averaged], search.keys),
      }
    },
  )
  // A mistyped key would put all runs into one group.
  const missing = columns.find((_, at) => groups.length && groups.every(({ values }) => values[at] === null))
  if (missing)
    throw invalidSearch(`None of these runs has the ${missing.kind} "${missing.key.slice(0, 100)}".`)
  return groups.sort(
    (a, b) => a.values.map((value, at) => compare(value, b.values[at] ?? null)).find(Boolean) ?? 0,
  )
}

/** Returns the runs that have the seed or fold, and all other parameters, of an earlier one. A rerun does. */
const repeatedSeeds = (db: Connection, runs: readonly number[]): Set<number> =>
  new Set(
    db.column<number>(
      `SELECT run FROM (SELECT run, row_number() OVER (PARTITION BY params ORDER BY run) AS place FROM (
         SELECT run, group_concat(own.key || '=' || own.value, char(10) ORDER BY own.key) AS params
         FROM json_each(?) AS given CROSS JOIN fields AS own ON run = given.value AND own.kind = 'param'
         GROUP BY run HAVING max(own.key LIKE '%seed' OR own.key LIKE '%fold')))
       WHERE place > 1`,
      JSON.stringify(runs),
    ),
  )

/** Numbers sort as numbers, and a missing value comes last. */
const compare = (a: string | null, b: string | null) =>
  a === null || b === null
    ? Number(a === null) - Number(b === null)
    : Number(a) - Number(b) || a.localeCompare(b, 'en')

function metricsOf(db: Connection, runs: readonly number[], only: Search['keys']): RunGroup['metrics'] {
  const rows = db.all<{ key: string; last: number | null }>(
    `SELECT own.key, last FROM json_each(?1) AS given CROSS JOIN series AS own ON run = given.value
     WHERE iif(?2 ISNULL, own.key NOT LIKE '${usePrefix}%', own.key IN (SELECT value FROM json_each(?2)))`,
    ...[JSON.stringify(runs), only ? JSON.stringify(only) : null],
  )
  db.checkTime()
  return Object.fromEntries(
    Map.groupBy(rows, ({ key }) => key)
      .entries()
      .map(([key, some]) => [key, statisticsOf(some.map(({ last }) => last ?? NaN))]),
  )
}

function statisticsOf(all: readonly number[]): MetricStatistics {
  const values = all.filter(Number.isFinite)
  const count = values.length
  const sum = (terms: number[]) => terms.reduce((total, term) => total + term, 0)
  // Equal values get exactly their own mean, and no deviation from rounding.
  const [first = 0] = values
  const mean = first + sum(values.map((value) => value - first)) / count
  const std = Math.sqrt(sum(values.map((value) => (value - mean) ** 2)) / (count - 1))
  const finite = (value: number) => (count && Number.isFinite(value) ? value : null)
  return { count, mean: finite(mean), std: finite(std), not_finite: all.length - count }
}
