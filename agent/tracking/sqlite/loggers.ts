// A task's loggers share one run. Each has an attribute there. See docs/design/tracking.md#loggers.
import { parentTag, xAxisTag } from '../../../contract/tracking/run.ts'
import {
  type Field,
  type LoggerEntry,
  loggers,
  type NewRun,
  type RunLogger,
} from '../../state/tracking/rows.ts'
import { changesSetting } from '../settings.ts'
import { spellingOf } from '../spelling.ts'
import type { Connection } from './connection.ts'

export type StoredField = { readonly kind: Field[0]; readonly key: string; readonly value: string }
export type LoggerEntries = Partial<Record<RunLogger, LoggerEntry>>

/** A run of a task, with what decides whether another logger joins it. */
export interface TaskRun extends Pick<NewRun, 'id' | 'name' | 'project' | 'status'> {
  readonly end_time: number | null
  readonly parent: string | null
  readonly loggers: LoggerEntries
}

export const loggerField = (logger: RunLogger, entry: LoggerEntry): Field => [
  'attribute',
  `logger:${logger}`,
  JSON.stringify(entry),
]

/** Returns the key of the attribute that names the logger of a metric or parameter. */
const writerKey = (kind: 'metric' | 'param', key: string) => `writer:${kind}:${key}`

export function loggersOf(db: Connection, run: number): LoggerEntries {
  const rows = db.all<{ key: string; value: string }>(
    "SELECT key, value FROM fields WHERE run = ? AND kind = 'attribute' AND key > 'logger:' AND key < 'logger;'",
    run,
  )
  return Object.fromEntries(rows.map(({ key, value }) => [key.slice(7), JSON.parse(value) as LoggerEntry]))
}

/** Returns the 200 newest runs of a task that are not deleted, oldest first. */
export const taskRuns = (db: Connection, workload: string, task: string): TaskRun[] =>
  db
    .all<TaskRun & { n: number }>(
      `SELECT n, id, name, project, status, end_time,
         (SELECT value FROM fields WHERE run = n AND kind = 'tag' AND key = '${parentTag}') AS parent
       FROM runs WHERE workload = ? AND task = ? AND kind = 'run' AND deleted_at ISNULL ORDER BY n DESC LIMIT 200`,
      ...[workload, task],
    )
    .map((row) => ({ ...row, loggers: loggersOf(db, row.n) }))
    .reverse()

/** Returns the settings that a logger has stored in a run with another value than they have in `params`. */
export function changedSettingsIn(
  db: Connection,
  run: number,
  logger: RunLogger,
  params: ReadonlyMap<string, string>,
): [key: string, stored: string][] {
  const keys = new SharedKeys(db, run, logger, () => undefined)
  return [...params].flatMap(([key, value]) => {
    const stored = keys.param(key) ?? value
    return changesSetting(key, stored, value) ? [[key, stored]] : []
  })
}

/** A run goes on while one of its loggers does, and has failed if one of them has. */
export const jointStatus = (entries: LoggerEntries): string | undefined =>
  ['RUNNING', 'SCHEDULED', 'FAILED', 'KILLED', 'FINISHED'].find((status) =>
    Object.values(entries).some((entry) => entry.status === status),
  )

/**
 * Corrects the x axes that wandb has declared in a run's tags. They are joined by wandb's own steps, so they must name
 * wandb's metric, and must not apply to the `metrics` of other loggers. A metric that is its own axis is shown by step.
 */
export function withOwnAxes(
  db: Connection,
  run: number,
  fields: StoredField[],
  metrics: readonly { key: string }[],
) {
  const isAxis = ({ kind, key }: StoredField) => kind === 'tag' && key.startsWith(xAxisTag)
  if (!fields.some(isAxis) || Object.keys(loggersOf(db, run)).length < 2) return fields
  const keys = new SharedKeys(db, run, 'wandb', () => undefined)
  const others = new Map(metrics.flatMap(({ key }) => (keys.owns(key) ? [] : [[xAxisTag + key, key]])))
  const declared = fields
    .filter((one) => !isAxis(one) || !others.has(one.key))
    .map((one) =>
      isAxis(one) && !keys.owns(one.value) ? { ...one, value: prefixed('wandb', one.value) } : one,
    )
  return [...declared, ...Array.from(others, ([key, value]) => ({ kind: 'tag' as const, key, value }))]
}

/**
 * Keeps the metrics and parameters of a run's loggers apart. Of those that use a key, the first in `loggers` gets it,
 * whichever writes first. The others get LOGGER/KEY, except for a parameter that has the same value.
 */
export class SharedKeys {
  readonly #db: Connection
  readonly #run: number
  readonly #logger: RunLogger
  /** The logger of the keys that have no attribute. */
  readonly #creator: RunLogger
  readonly #set: (fields: Field[], bytes?: number) => void

  /** `set` stores fields, and charges the run for them and for further `bytes`. */
  constructor(
    db: Connection,
    run: number,
    logger: RunLogger,
    set: (fields: Field[], bytes?: number) => void,
  ) {
    const entries = loggersOf(db, run)
    this.#db = db
    this.#run = run
    this.#logger = logger
    this.#creator = loggers.find((one) => entries[one]?.created) ?? logger
    this.#set = set
  }

  /** Returns the key under which the logger's points are stored. */
  metric(key: string): string {
    const has = (one: string) =>
      this.#db.get('SELECT 1 FROM series WHERE run = ? AND key = ?', this.#run, one)
    const writer = has(key) ? this.#writerOf('metric', key) : undefined
    if (writer === this.#logger) return key
    if (writer) {
      const moved = prefixed(writer, key)
      if (!this.#precedes(writer) || has(moved)) return this.#claim('metric', prefixed(this.#logger, key))
      this.#db.run('UPDATE series SET key = ? WHERE run = ? AND key = ?', moved, this.#run, key)
      const added = Buffer.byteLength(moved) - Buffer.byteLength(key)
      this.#set([['attribute', writerKey('metric', moved), writer]], added)
    }
    return this.#claim('metric', key)
  }

  owns(metric: string): boolean {
    return this.#writerOf('metric', metric) === this.#logger
  }

  /** Returns the value that this logger has stored for a parameter. */
  param(key: string): string | undefined {
    return this.#value(
      'param',
      this.#writerOf('param', key) === this.#logger ? key : prefixed(this.#logger, key),
    )
  }

  /** Returns the fields to store in place of one of the logger's. */
  field([kind, key, value]: Field): Field[] {
    if (kind !== 'param' && kind !== 'config') return [[kind, key, value]]
    const before = this.#value('param', key)
    const writer = before !== undefined && this.#writerOf('param', key)
    if (writer === this.#logger) return [[kind, key, value]]
    if (!writer) return [[kind, this.#claim('param', key), value]]
    const isSame = value === null || spellingOf(value) === spellingOf(before)
    if (value === null || !this.#precedes(writer))
      return [['config', prefixed(this.#logger, key), isSame ? null : value]]
    const taken: Field = ['config', this.#claim('param', key), value]
    return isSame ? [taken] : [taken, ['config', prefixed(writer, key), before]]
  }

  #precedes(other: RunLogger): boolean {
    return loggers.indexOf(this.#logger) < loggers.indexOf(other)
  }

  #writerOf(kind: 'metric' | 'param', key: string): RunLogger {
    return (this.#value('attribute', writerKey(kind, key)) as RunLogger | undefined) ?? this.#creator
  }

  #claim(kind: 'metric' | 'param', key: string): string {
    if (this.#writerOf(kind, key) !== this.#logger)
      this.#set([['attribute', writerKey(kind, key), this.#logger]])
    return key
  }

  #value(kind: Field[0], key: string): string | undefined {
    const sql = 'SELECT value FROM fields WHERE run = ? AND kind = ? AND key = ?'
    return this.#db.column<string>(sql, this.#run, kind, key)[0]
  }
}

const prefixed = (logger: RunLogger, key: string) => `${logger}/${key.slice(logger.length - 249)}`
