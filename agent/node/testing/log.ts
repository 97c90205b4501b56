import type { LogRecord } from '../../store/store.ts'
import type { Found, Runtime } from '../attempt/runtime.ts'

/** Yields the finished lines of an attempt after number `after`, one at a time. */
export async function* logRecords(
  runtime: Pick<Runtime, 'log'>,
  found: Found,
  after = 0,
  signal = new AbortController().signal,
): AsyncGenerator<LogRecord> {
  for await (const { records } of runtime.log(found, after, signal)) yield* records
}
