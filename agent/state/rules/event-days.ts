import { eventsKeptDays } from '../../../contract/index.ts'
import type { State } from '../state.ts'
import type { Transaction } from '../transaction.ts'

/** The key of the only row of `eventDays`. */
export const theDays = 'self'
const dayMs = 24 * 3600_000

type Days = Pick<State, 'eventDays'>

/** Is the day over? A clock that was set back says so too, or it would have no end. */
export function isNextDay({ eventDays }: Days, now: number): boolean {
  const last = eventDays.get(theDays)
  return !last || Math.abs(now - Date.parse(last.began_at)) >= dayMs
}

/**
 * Days are counted, not read off a clock: one that is set years ahead ends a single day, and a cluster that was off for
 * a summer still knows what happened before.
 */
export function nextDay(tx: Transaction): void {
  if (!isNextDay(tx.state, Date.parse(tx.at))) return
  const entries = [...(tx.get('eventDays', theDays)?.entries ?? []), tx.index]
  tx.put('eventDays', theDays, { began_at: tx.at, entries: entries.slice(-1 - eventsKeptDays) })
}

/** The entry from which on events are kept. */
export function oldestKept({ eventDays }: Days): number {
  const entries = eventDays.get(theDays)?.entries ?? []
  return entries.length > eventsKeptDays ? (entries[0] ?? 0) : 0
}
