import type { Logger } from 'pino'
import { type Message, sameMessage } from '../../../contract/messages/catalog.ts'
import { render } from '../../../contract/messages/cluster.ts'
import type { LogRecord, Streams } from '../../store/store.ts'
import type { Attempt } from './attempt.ts'
import { rfc3339 } from './log/time.ts'
import type { Reports } from './reports.ts'
import type { Found } from './runtime.ts'

/**
 * Adds `[submarine] …` lines to the log of an attempt, before, during or after its run.
 * Never throws: a failure goes to the agent's log.
 */
export async function appendNotes(
  { streams, log }: { readonly streams: Pick<Streams, 'append'>; readonly log: Pick<Logger, 'warn'> },
  task: string,
  attempt: number,
  notes: readonly string[],
): Promise<void> {
  if (notes.length === 0) return
  await streams
    .append({ task, attempt, kind: 'log' }, notes.map(noteRecord), 1)
    .catch((error: unknown) => log.warn({ err: error, task }, "failed to add a note to the task's log"))
}

/** Each warning is stored with its task in every agent's memory. */
const maxWarnings = 8

/**
 * Adds warnings to an attempt's log, and to its job with the attempt's next report. There they stay, and appear in the
 * job's final line. A repeated warning is ignored. Never throws.
 */
export async function addWarnings(
  attempt: Attempt,
  context: Parameters<typeof appendNotes>[0],
  warnings: readonly Message[],
): Promise<void> {
  const { warnings: known = [] } = attempt.record
  const added = warnings.filter((warning) => !known.some((one) => sameMessage(one, warning)))
  if (!added.length) return
  await attempt.remember({ warnings: [...known, ...added].slice(0, maxWarnings) })
  const lines = added.map((warning) => render(warning))
  await appendNotes(context, attempt.task.id, attempt.task.attempt, lines)
}

/** Reports a running attempt again, so that its job shows new warnings at once. Throws if `signal` aborts. */
export async function reportAgain(
  attempt: Attempt,
  found: Found,
  { reports }: { readonly reports: Reports },
  signal: AbortSignal,
): Promise<void> {
  // A report replaces the task's reason, which may hold another warning.
  const row = reports.current(found.task, found.attempt)
  const reason = row?.state === 'Running' ? row.reason : null
  await reports.send({ ...attempt.runningReport(found), ...(reason && { reason }) }, signal)
}

/** Returns a `[submarine] …` line with the current time. */
export function noteRecord(text: string): LogRecord {
  return { t: rfc3339(BigInt(Date.now()) * 1_000_000n), s: 'e', l: `[submarine] ${text}` }
}
