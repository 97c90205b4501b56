// Without a leader, the spooled writes are applied in a transaction that is never committed, so that every query sees
// them. These are the tentative writes of Bayou (Terry et al., SOSP 1995).
import type { ProblemBody } from '../../../contract/api/problem.ts'
import type { TrackingWrite } from '../../state/tracking/rows.ts'
import type { Connection } from './connection.ts'
import { applyWrites } from './writes.ts'

/** The spooled writes that follow the entry `after`, which is 0 for a new preview, up to the entry `through`. */
export interface PreviewStep {
  readonly after: number
  readonly through: number
  readonly writes: readonly TrackingWrite[]
  readonly time: number
}

const newestEntry = new WeakMap<Connection, number>()

/**
 * Extends the preview, and returns its newest entry and the problem of each write. If the preview does not end at
 * `step.after`, because it was discarded meanwhile, nothing is applied and there are no outcomes.
 */
export function extendPreview(
  db: Connection,
  { after, through, writes, time }: PreviewStep,
): { through: number; outcomes?: (ProblemBody | null)[] } {
  const current = db.isInTransaction ? (newestEntry.get(db) ?? 0) : 0
  if (current !== after) return { through: current }
  if (!db.isInTransaction) db.exec('BEGIN')
  newestEntry.set(db, after)
  const outcomes = db.transaction(() => applyWrites(db, writes, time))
  newestEntry.set(db, through)
  return { through, outcomes }
}

export function discardPreview(db: Connection): void {
  if (db.isInTransaction) db.exec('ROLLBACK')
}
