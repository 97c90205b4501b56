import type { TrackingRow, TrackingWrite } from '../rows/tracking.ts'

export type TrackingCommand =
  /** `bytes` is the size of the writes as JSON. */
  | { type: 'tracking.append'; writes: readonly TrackingWrite[]; bytes: number }
  | { type: 'tracking.trim'; index: number }
  | { type: 'tracking.usage'; usage: TrackingRow['usage'] }
