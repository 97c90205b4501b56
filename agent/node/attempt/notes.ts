import type { Logger } from 'pino'
import type { LogRecord, Streams } from '../../store/store.ts'
import { rfc3339 } from './log/time.ts'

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

/** Returns a `[submarine] …` line with the current time. */
export function noteRecord(text: string): LogRecord {
  return { t: rfc3339(BigInt(Date.now()) * 1_000_000n), s: 'e', l: `[submarine] ${text}` }
}
