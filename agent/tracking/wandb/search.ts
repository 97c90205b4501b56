import { createContext, runInContext } from 'node:vm'
import { ProblemError } from '../../../contract/api/problem.ts'
import type { Connection } from '../sqlite/connection.ts'
import { compare, compileFilter, isTimeField, parseValue, typeOrder, unsupportedSearch } from './filter.ts'
import { type Members, membersOf, textAt } from './json-text.ts'
import { type BriefHeader, runFields, type Scope } from './runs.ts'

/** A run, with those of its documents that have been split so far. */
type Candidate = BriefHeader & { config?: Members; summary?: Members }

const batchRuns = 200
const batchMs = 1000
const inScope = "project = ?1 AND runs.kind = 'run' AND deleted_at ISNULL AND (?2 ISNULL OR workload = ?2)"

/** The config has the form `{KEY: {value}}`, and a path may or may not name that `value`. */
function configText(config: Members, path: string): string | undefined {
  const plain: Members = new Map()
  for (const [key, text] of config)
    if (path.startsWith(key)) plain.set(key, membersOf(text).get('value') ?? text)
  return textAt(plain, path) ?? textAt(config, path) ?? textAt(plain, path.replace(/\.value$/, ''))
}

/** Returns a function that reads one of `all` the fields of a search. Throws ProblemError `unsupported`. */
function readerOf(db: Connection, field: string, all: readonly string[]): (run: Candidate) => unknown {
  const paths = all.map((one) => one.slice(one.indexOf('.') + 1))
  const isWanted = (key: string) => paths.some((one) => one.startsWith(key))
  const keys = JSON.stringify([...new Set(paths.flatMap((one) => [one, one.replace(/\.value$/, '')]))])
  const [, document, path = ''] = /^(config|summary(?:_metrics|Metrics)?)\.(.{1,500})$/.exec(field) ?? []
  if (document)
    return (run) => {
      db.checkTime()
      const text =
        document === 'config'
          ? configText((run.config ??= membersOf(runFields.config(db, run, keys), isWanted)), path)
          : textAt((run.summary ??= membersOf(runFields.summaryMetrics(db, run, keys), isWanted)), path)
      return text && parseValue(text)
    }
  const name = field
    .replace(/_(.)/, (_, letter: string) => letter.toUpperCase())
    .replace('updated', 'heartbeat')
  if (Object.hasOwn(runFields, name) && !/^(config|summary)/.test(name))
    return (run) => runFields[name as keyof typeof runFields](db, run)
  throw unsupportedSearch(
    `filtering or ordering runs by ${field}`,
    'Use config.KEY, summary_metrics.KEY, name, display_name, state, tags, group, job_type, username, notes, commit, created_at or heartbeat_at.',
  )
}

let sandbox: object | undefined

/** Only the timeout of a script can interrupt a regular expression. `work` must not use the database. */
function withTimeLimit<T>(work: () => T): T {
  try {
    return runInContext('work()', Object.assign((sandbox ??= createContext()), { work }), {
      timeout: batchMs,
    }) as T
  } catch (cause) {
    throw new ProblemError('too_large', 'The filter takes too long.', {
      hint: 'Use a simpler $regex, or fewer conditions.',
      cause,
    })
  }
}

/**
 * Returns the IDs of all runs that match `filters`, which is JSON. In both directions of `order`, the runs with NaN or
 * without the field come last. Throws ProblemError `invalid_request`, `unsupported` or `too_large`.
 */
export function wandbSearch(db: Connection, scope: Scope, filters: string, order: string): string[] {
  const { fields, matches } = compileFilter(filters)
  const readers = fields.map((field) => ({
    field,
    read: readerOf(db, field, [...fields, order]),
    isTime: isTimeField(field),
  }))
  // Clients see times in whole seconds, and compare with those.
  const valuesOf = (run: Candidate) =>
    new Map(
      readers.map(({ field, read, isTime }) => [
        field,
        isTime ? Math.floor(Number(read(run)) / 1000) * 1000 : read(run),
      ]),
    )
  if (/^[+-]?tags$|,\s*([+-]|config\.|summary)/.test(order))
    throw unsupportedSearch(
      `the order ${order}`,
      'Order by one field with a single value, or sort the runs in Python.',
    )
  const sortKeyOf = readerOf(db, order.replace(/^[+-]/, ''), [...fields, order])
  const all = db.all<BriefHeader>(
    `SELECT n, id, name, owner, status, start_time, end_time, 1 AS skipsChecksums FROM runs WHERE ${inScope} ORDER BY start_time, n`,
    ...[scope.project, scope.workload ?? null],
  )
  const found: { id: string; key: unknown }[] = []
  for (let batch; (batch = all.splice(0, batchRuns)).length; db.checkTime()) {
    const values = batch.map(valuesOf)
    const results = withTimeLimit(() => values.map(matches))
    for (const run of batch.filter((_, at) => results[at])) {
      const key = sortKeyOf(run)
      if (key && typeof key === 'object')
        throw unsupportedSearch(
          `the order ${order}, whose value is a list or a dictionary`,
          `Name one of its keys, as in ${order}.max, or sort the runs in Python.`,
        )
      found.push({ id: run.id, key })
    }
  }
  const sign = order.startsWith('-') ? -1 : 1
  return (sign < 0 ? found.reverse() : found)
    .sort((a, b) => typeOrder(a.key) - typeOrder(b.key) || sign * compare(a.key, b.key) || 0)
    .map(({ id }) => id)
}

/** Returns up to two runs to which their clients gave this ID. */
export const wandbRunsNamed = (db: Connection, { project, workload }: Scope, name: string): string[] =>
  db.column(
    `SELECT id FROM runs CROSS JOIN fields ON run = n AND fields.kind = 'tag' AND key = 'wandb.id' WHERE ${inScope} AND value = ?3 LIMIT 2`,
    ...[project, workload ?? null, name],
  )
