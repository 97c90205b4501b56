// Decides which of a task's runs another logger joins. See docs/design/tracking.md#loggers.
import type { LoggerEntry, RunLogger } from '../../state/tracking/rows.ts'
import type { TaskRun } from '../../tracking/sqlite/loggers.ts'

/** A logger that needs a run. */
export interface Newcomer {
  readonly logger: RunLogger
  readonly entry: LoggerEntry
  readonly name?: string | undefined
  readonly isSession: boolean
}

/** A session lives for days and has many kernels, so its loggers belong together only if they start together. */
const sessionWindowMs = 10 * 60_000

const startOf = ({ loggers }: TaskRun) => Math.min(...Object.values(loggers).map(({ time }) => time))

/** Returns the run to join. If several are equally likely, such as those of parallel trials, it returns none. */
export function runToJoin(runs: readonly TaskRun[], newcomer: Newcomer): TaskRun | undefined {
  const { logger, entry, name, isSession } = newcomer
  // The task's own run gets whatever the SDK logs until the task ends.
  const isOwnRun = ({ part }: LoggerEntry, of: string) => of === 'sdk' && part !== undefined
  if (isSession && isOwnRun(entry, logger)) return undefined
  const candidates = runs.filter(
    (run) =>
      !run.loggers[logger] &&
      Object.values(run.loggers).some(({ attempt }) => attempt === entry.attempt) &&
      !(isOwnRun(entry, logger) && runs.some(({ id }) => id === run.parent)) &&
      !(isSession && Math.abs(entry.time - startOf(run)) > sessionWindowMs) &&
      !(isSession && run.loggers.sdk && isOwnRun(run.loggers.sdk, 'sdk')),
  )
  // Event files are read late, so runs can have started and ended since their first value.
  const earlier = candidates.filter((run) => startOf(run) <= entry.time)
  const open = earlier.filter(({ status, end_time }) => status === 'RUNNING' || entry.time <= (end_time ?? 0))
  const innermost = open.filter(({ id }) => !open.some(({ parent }) => parent === id))
  const likely = innermost.length || isSession ? innermost : earlier
  if (!likely.length) return candidates.find((run) => startOf(run) > entry.time)
  const named = likely.length > 1 ? likely.filter((run) => run.name === name) : likely
  return named.length === 1 ? named[0] : undefined
}

/**
 * Scripts often put their start time into a name, as in `net-20260131-1200` or `Jan31_12-00-00`. A date alone could as
 * well be a seed, or the cutoff of a fold.
 */
const withoutTime = (name: string) =>
  name.replaceAll(/(?<!\d\.?)(?:[A-Z][a-z]{2}|\d\d[-_./]?)\d\d(?:[-_:./T ]?\d\d){3,}[\d.]*/g, '*')

/**
 * Returns the run that this logger had in an earlier attempt, with the same name and `parent`. If it had several, such
 * as unnamed folds, it returns none, because the script may or may not skip those that have finished.
 */
export function runOfEarlierAttempt(
  runs: readonly TaskRun[],
  { logger, entry, name = '' }: Newcomer,
  parent: string | null,
): TaskRun | undefined {
  const nameOf = (run: TaskRun) => run.loggers[logger]?.name ?? (name && run.name)
  const attemptOf = (run: TaskRun) => run.loggers[logger]?.attempt ?? 0
  const own = runs.filter((run) => run.loggers[logger]?.status && run.parent === parent)
  const same = own.filter((run) => nameOf(run) === name)
  const named = same.length ? same : own.filter((run) => withoutTime(nameOf(run)) === withoutTime(name))
  const last = Math.max(...named.map(attemptOf))
  const newest = named.filter((run) => attemptOf(run) === last)
  return last < entry.attempt && newest.length === 1 ? newest[0] : undefined
}

/**
 * Lightning and SummaryWriter choose a new directory at each start, named with a version or the time. Returns the run
 * that the first such directory after a retry follows. `retriedAt` is in ms since 1970.
 */
export function runOfEarlierDirectory(
  runs: readonly TaskRun[],
  logger: RunLogger,
  { part = '', time }: LoggerEntry,
  retriedAt: number,
): TaskRun | undefined {
  const last = runs.findLast(({ loggers }) => loggers[logger])
  const isNumbered = /\bversion_\d+$/.test(part) || withoutTime(part) !== part
  return isNumbered && time >= retriedAt && (last?.loggers[logger]?.time ?? NaN) < retriedAt
    ? last
    : undefined
}

/** Returns the run of a resumed task that a new run follows: its only one, or else its newest of that name. */
export function runOfResumedTask(runs: readonly TaskRun[], name: string): TaskRun | undefined {
  const whole = runs.filter(({ parent }) => !parent)
  if (whole.length === 1) return whole[0]
  const named = whole.filter((run) => withoutTime(run.name) === withoutTime(name))
  const attemptOf = ({ loggers }: TaskRun) =>
    Math.max(...Object.values(loggers).map(({ attempt }) => attempt))
  const newest = named.filter((run) => attemptOf(run) === Math.max(...named.map(attemptOf)))
  return newest.length === 1 ? newest[0] : undefined
}
