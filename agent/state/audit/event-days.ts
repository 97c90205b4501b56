import { eventsKeptDays } from '../../../contract/index.ts'
import type { State } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'

/** The key of the only row of `eventDays`. */
export const theDays = 'self'
const dayMs = 24 * 3600_000

type Days = Pick<State, 'eventDays'>

/** Returns whether the current retention day is over. A clock that was set back also ends it. */
export function isNextDay({ eventDays }: Days, now: number): boolean {
  const last = eventDays.get(theDays)
  return !last || Math.abs(now - Date.parse(last.began_at)) >= dayMs
}

/**
 * Starts a new retention day. Days are counted, so a clock that jumps ahead or a long shutdown expires only one day.
 */
export function nextDay(tx: Transaction): void {
  if (!isNextDay(tx.state, Date.parse(tx.at))) return
  const entries = [...(tx.get('eventDays', theDays)?.entries ?? []), tx.index]
  tx.put('eventDays', theDays, { began_at: tx.at, entries: entries.slice(-1 - eventsKeptDays) })
}

/** Returns the index of the oldest log entry whose events are retained. */
export function oldestKept({ eventDays }: Days): number {
  const entries = eventDays.get(theDays)?.entries ?? []
  return entries.length > eventsKeptDays ? (entries[0] ?? 0) : 0
}
