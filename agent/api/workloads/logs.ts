import { stripVTControlCharacters } from 'node:util'
import { z } from 'zod'
import { parseSince } from '../../../contract/grammar/since.ts'
import {
  type Actor,
  invalidField,
  limits,
  type LogLine,
  permits,
  ProblemError,
} from '../../../contract/index.ts'
import { checkNotExpired } from '../../state/deletion/retention.ts'
import type { State, TaskRow } from '../../state/state.ts'
import { experimentToRead, taskOf, tasksOf } from '../access/authorize.ts'
import { asOfNow } from '../access/actors.ts'
import type { ServiceDeps } from '../context.ts'
import { type Start, TaskLog } from './task-log.ts'
import { interleave, mergeInOrder } from './merge.ts'
import { UserSlots } from '../access/user-slots.ts'
import { workloadTarget } from '../../state/workloads/access.ts'

export interface LogQuery {
  readonly task?: string | undefined
  readonly attempt?: number | undefined
  readonly tail?: number | undefined
  readonly since?: string | undefined
  readonly search?: string | undefined
  readonly offset?: number | undefined
  readonly before?: number | undefined
  readonly follow: boolean
  readonly live?: boolean | undefined
  /** The SSE ID of the last line that the client received. */
  readonly lastEventId?: string | undefined
}

export interface LogEvent {
  readonly id?: string
  readonly data: LogLine
}

/** The maximum number of open streams while logs are merged. Larger gangs are read in batches. */
const together = 64
/** With more tasks, the event ID with their resume positions would be longer than the log line. */
const mostResumable = 16

export function createLogs({ cluster, streams }: ServiceDeps) {
  const readers = new UserSlots(limits.taskLogsPerUser, 'task logs open on one agent')
  return {
    /** Opens a log stream and validates the request at once. The stream ends when `signal` aborts. */
    async open(
      actor: Actor,
      ref: string,
      query: LogQuery,
      signal: AbortSignal,
    ): Promise<AsyncIterable<LogEvent>> {
      const { row, state: current } = await experimentToRead(cluster, actor, 'log:read', ref)
      const state = current()
      const source = { state: current, onApplied: cluster.onApplied.bind(cluster) }
      checkNotExpired(state, row, 'logs')
      const tasks = query.task === undefined ? tasksOf(state, row) : [taskOf(state, row, query.task)]
      const starts = startsOf(tasks, query)
      // Each open log has a read buffer. The request's signal aborts when its response closes.
      const release = readers.take(actor, query.follow ? tasks.length : Math.min(tasks.length, together))
      if (signal.aborted) release()
      else signal.addEventListener('abort', release, { once: true })
      const sources = tasks.map((task, at) =>
        new TaskLog(source, streams, task.id, signal).read({ ...starts[at], live: query.live }, query.follow),
      )
      const lines = query.follow ? interleave(sources, signal) : inParts(sources)
      let checked: State | undefined
      const allowed = () => {
        const now = current()
        // A denial ends the stream, so this state has already passed the check.
        if (now === checked) return true
        checked = now
        const found = now.workloads.get(row.id)
        return found !== undefined && permits(asOfNow(now, actor), 'log:read', workloadTarget(now, found))
      }
      return withIds(filtered(whileAllowed(lines, allowed, row.id), query), tasks, starts)
    },
  }
}

function startsOf(tasks: readonly TaskRow[], query: LogQuery): Start[] {
  const { before } = query
  for (const name of ['offset', 'before'] as const)
    if (query[name] !== undefined && tasks.length > 1)
      throw invalidField(`/query/${name}`, 'requires task, because an offset refers to the log of one task')
  if (before !== undefined && query.follow)
    throw invalidField('/query/before', 'cannot be combined with follow')
  const resumed = readId(query.lastEventId, tasks.length)
  if (resumed) return tasks.map((_, at) => ({ ...resumed.get(at), before }))
  return tasks.map((task) => {
    if (query.attempt !== undefined && query.attempt > task.attempt)
      throw new ProblemError(
        'not_found',
        `Attempt not found: task ${task.id} has had ${task.attempt} ${task.attempt === 1 ? 'attempt' : 'attempts'}.`,
        {
          hint: 'Attempts are numbered from 1. Omit the attempt to read the latest one.',
        },
      )
    return { attempt: query.attempt, from: query.offset, tail: query.tail, before }
  })
}

async function* inParts(sources: readonly AsyncIterable<LogLine>[]): AsyncGenerator<LogLine> {
  const before = (a: LogLine, b: LogLine) => instant(a.time) < instant(b.time)
  for (let at = 0; at < sources.length; at += together)
    yield* mergeInOrder(sources.slice(at, at + together), before)
}

/** Ends the stream when the reader loses access, because a log can be followed for days. */
async function* whileAllowed(
  lines: AsyncIterable<LogLine>,
  allowed: () => boolean,
  id: string,
): AsyncGenerator<LogLine> {
  for await (const line of lines) {
    if (!allowed()) throw new ProblemError('not_found', `Experiment ${id} not found.`)
    yield line
  }
}

async function* filtered(lines: AsyncIterable<LogLine>, query: LogQuery): AsyncGenerator<LogLine> {
  const start = query.since === undefined ? undefined : parseSince(query.since, Date.now())
  const since = start === undefined ? undefined : instant(start)
  const search = query.search?.toLowerCase()
  const matches = ({ time, text }: Pick<LogLine, 'time' | 'text'>) =>
    (since === undefined || instant(time) >= since) &&
    (search === undefined || stripVTControlCharacters(text).toLowerCase().includes(search))
  for await (const line of lines)
    if (line.live) yield { ...line, live: line.live.filter(matches) }
    else if (matches(line)) yield line
}

/** Formats an event for a plain-text log. */
export const logText = (line: LogLine): string =>
  (line.live ?? [line]).map(({ text }) => `${text}\n`).join('')

/** Pads the fractional seconds of a UTC timestamp, so that timestamps sort as strings. */
const instant = (time: string) => {
  const [seconds = '', fraction = ''] = time.replace(/Z$/, '').split('.')
  return `${seconds}.${fraction.padEnd(9, '0')}`
}

const Id = z
  .string()
  .max(1000)
  .regex(/^\d{1,4}:\d{1,6}:\d{1,15}(,\d{1,4}:\d{1,6}:\d{1,15})*$/)

/** Parses a Last-Event-ID, which has `task:attempt:offset` for every task read so far. */
function readId(id: string | undefined, tasks: number): Map<number, Start> | undefined {
  const parsed = Id.safeParse(id)
  if (!parsed.success || tasks > mostResumable) return undefined
  return new Map(
    parsed.data.split(',').map((part) => {
      const [at = 0, attempt, from] = part.split(':').map(Number)
      return [at, { attempt, from }]
    }),
  )
}

async function* withIds(
  lines: AsyncIterable<LogLine>,
  tasks: readonly TaskRow[],
  starts: readonly Start[],
): AsyncGenerator<LogEvent> {
  const at = new Map(tasks.map((task, index) => [task.id, index]))
  const reached = new Map(
    starts.flatMap(({ attempt, from }, index) => (attempt && from ? [[index, `${attempt}:${from}`]] : [])),
  )
  for await (const data of lines) {
    if (tasks.length > mostResumable) {
      yield { data }
      continue
    }
    reached.set(at.get(data.task) ?? 0, `${data.attempt}:${data.offset}`)
    yield { id: [...reached].map(([index, position]) => `${index}:${position}`).join(','), data }
  }
}
