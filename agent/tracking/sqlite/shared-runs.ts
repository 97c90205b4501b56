// The parts of the write rules that concern a run with several loggers or attempts.
import type { RunLogger, Sender } from '../../state/tracking/rows.ts'
import { decodePoints } from '../points.ts'
import type { Connection } from './connection.ts'
import { record, store } from './fields.ts'
import { jointStatus, loggerField, loggersOf, SharedKeys } from './loggers.ts'
import type { RunHeader } from './runs.ts'

/** Returns undefined unless the run has this logger and another one. */
export function sharedKeys(
  db: Connection,
  run: RunHeader,
  logger: RunLogger | undefined,
): SharedKeys | undefined {
  if (!logger) return undefined
  const entries = loggersOf(db, run.n)
  if (!entries[logger] || Object.keys(entries).length < 2) return undefined
  return new SharedKeys(db, run.n, logger, (fields, bytes) => store(db, run, fields, bytes))
}

/** Records the status of one logger, and returns that of the run. Once its task has ended, no other logger goes on. */
export function reportStatus(
  db: Connection,
  run: RunHeader,
  status: string,
  logger?: RunLogger,
  sender?: Sender,
): string {
  const entries = loggersOf(db, run.n)
  const entry = logger && entries[logger]
  if (!logger || !entry?.status || !run.awaits_task) return status
  // A script that has resumed this run by its ID means another one when it starts a run.
  const { attempt } = sender && continuesRun(sender, run) ? sender : entry
  record(db, run, loggerField(logger, { ...entry, attempt, status }))
  return jointStatus({ ...entries, [logger]: { ...entry, status } }) ?? status
}

/** The SDK and event files cannot say that they go on. Their later points show it, unless they only follow the end. */
export function reopen(db: Connection, run: RunHeader, logger: RunLogger, points: string): void {
  if (run.status !== 'FINISHED' || !run.awaits_task || run.job?.experiment.startsWith('ses-')) return
  const isLater = decodePoints(points).some(([, , time]) => time > (run.end_time ?? Infinity) + 60_000)
  if (isLater && !loggersOf(db, run.n)[logger]?.status)
    db.run("UPDATE runs SET status = 'RUNNING', end_time = NULL WHERE n = ?", run.n)
}

/** Whether a write comes from a later attempt of the run's own task. */
export const continuesRun = (sender: Sender | undefined, run: RunHeader): boolean =>
  !!sender?.continues && run.job?.task === sender.task

/** Undoes what the end of a task did to one of its runs, because the task was retried and goes on with that run. */
export function awaitTaskAgain(db: Connection, id: string, task: string): void {
  db.run(
    `UPDATE runs SET awaits_task = 1, reason = NULL, status = iif(reason ISNULL, status, 'RUNNING'),
       end_time = iif(reason ISNULL, end_time, NULL)
     WHERE id = ? AND task = ? AND kind = 'run'`,
    ...[id, task],
  )
}
