import type { TrackingRow, TrackingWrite } from './rows.ts'

export type TrackingCommand =
  /**
   * `bytes` is the size of the writes as JSON. With `spool`, they are the entries of a node's spool up to
   * `through`, and are refused unless `after` is the newest entry that has arrived.
   */
  | {
      type: 'tracking.append'
      writes: readonly TrackingWrite[]
      bytes: number
      spool?: { readonly node: string; readonly after: number; readonly through: number }
    }
  | { type: 'tracking.trim'; index: number }
  | { type: 'tracking.usage'; usage: TrackingRow['usage'] }
