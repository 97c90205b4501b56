import { setTimeout as sleep } from 'node:timers/promises'
import type { CallInput, Client } from '../../contract/api/client.ts'
import type { Experiment, LogLine } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { retryDelay } from '../../contract/api/retry-delay.ts'
import { isFinal } from '../../contract/workload/states.ts'

export interface LogQuery {
  /** Id of one task; default: all of them. */
  task?: string | undefined
  attempt?: number | undefined
  tail?: number | undefined
  since?: string | undefined
  search?: string | undefined
  follow: boolean
  /** Also yield the events with the rows that can still change. */
  live?: boolean
  /** The last attempt of each task whose lines are left out, by task ID. */
  earlier?: ReadonlyMap<string, number> | undefined
}
type Query = NonNullable<CallInput<'experiments.logs'>['query']>
type Position = Pick<LogLine, 'attempt' | 'offset'>

/**
 * Yields each log line of an experiment exactly once. A broken stream is reopened, and duplicates are skipped by
 * offset. With `follow`, it ends when all tasks have finished.
 */
export async function* readLogs(
  client: Client,
  experiment: Experiment,
  query: LogQuery,
  signal?: AbortSignal,
): AsyncGenerator<LogLine> {
  const params = { experiment: experiment.id }
  const seen = new Map<string, Position>()
  const abort = signal ? { signal } : {}
  let now = experiment
  let whole = true
  for (let pauses = 0; ;) {
    const overBefore = !query.follow || isOver(now, query.task)
    const input = { params, query: nextQuery(query, now, seen, whole), ...abort }
    whole = false
    try {
      for await (const { data } of client.events('experiments.logs', input)) {
        if (data.live) yield data
        if (data.live || !isNew(seen, data)) continue
        seen.set(data.task, { attempt: data.attempt, offset: data.offset })
        pauses = 0
        if (data.attempt > (query.earlier?.get(data.task) ?? -1)) yield data
      }
      whole = true
    } catch (error) {
      signal?.throwIfAborted()
      if (!isRetryable(error, overBefore) || pauses > 20) throw error
    }
    // The state was final before the stream began, so the stream held the last line.
    if (whole && overBefore) return
    // A stream that ends without an error usually means that the experiment has ended.
    const pause = whole && !pauses ? 0 : retryDelay(pauses, { first: 100, longest: 1000 })
    pauses++
    await sleep(pause, undefined, abort)
    if (query.follow) now = await client.call('experiments.get', { params, ...abort })
    // An idle log is not a failure while its task is running.
    if (!isOver(now, query.task)) pauses = Math.min(pauses, 4)
  }
}

function isOver(experiment: Experiment, task: string | undefined): boolean {
  const tasks = experiment.tasks.filter((t) => task === undefined || t.id === task)
  return tasks.every((t) => isFinal(t.state))
}

/**
 * Returns the query for reconnecting. One task resumes at its offset; several are read from the start, skipping duplicates.
 * A newer attempt is opened only after the older one has been read to its end.
 */
function nextQuery(query: LogQuery, now: Experiment, seen: Map<string, Position>, whole: boolean): Query {
  const { tail, follow, live, earlier: _, ...rest } = query
  const base = {
    ...rest,
    ...(live && { live: '1' as const }),
    follow: follow ? ('1' as const) : ('0' as const),
  }
  if (seen.size === 0) return { ...base, ...(tail === undefined ? {} : { tail }) }
  const only = query.task ?? (now.tasks.length === 1 ? now.tasks[0]?.id : undefined)
  const position = only === undefined ? undefined : seen.get(only)
  if (only === undefined || !position) return base
  const newest = now.tasks.find((t) => t.id === only)?.attempt ?? 0
  if (whole && query.attempt === undefined && newest > position.attempt) return base
  return { ...base, task: only, attempt: position.attempt, offset: position.offset }
}

function isNew(seen: Map<string, Position>, line: LogLine): boolean {
  const last = seen.get(line.task)
  if (!last || line.attempt > last.attempt) return true
  return line.attempt === last.attempt && line.offset > last.offset
}

/** Broken connections are retried, and so is an unreachable node while its task has not finished. */
function isRetryable(error: unknown, over: boolean): boolean {
  if (!(error instanceof ProblemError)) return true
  return !over && (error.code === 'node_unreachable' || error.code === 'outcome_unknown')
}
