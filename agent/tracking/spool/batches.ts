import type { TrackingWrite } from '../../state/state.ts'
import { pointBytes } from '../points.ts'

/** A write in a spool. `bytes` count against the limit of `user`. */
export interface Entry {
  readonly sequence: number
  readonly user: string
  readonly write: TrackingWrite
  readonly bytes: number
}

/** A write that stands for one entry, or for several that begin with this one. */
export type Merged = Pick<Entry, 'sequence' | 'write'>
type Log = Extract<TrackingWrite, { type: 'log' }>

/** The size of the writes in one entry of the Raft log. */
export const batchBytes = 512 * 1024
const fewPoints = 100
const pointsPerWrite = 1000

const pointsIn = ({ series }: Log) =>
  series.reduce((sum, [, points]) => sum + (points.length * 0.75) / pointBytes, 0)

/** Whether a write only adds a few metric points, as a training loop does in every step. */
export const isFewPoints = (write: TrackingWrite): write is Log =>
  write.type === 'log' && !write.fields.length && !write.replaces && pointsIn(write) <= fewPoints

/**
 * Joins the small writes of each run, logger and attempt, so that a long outage is forwarded in seconds. No point moves past
 * another kind of write, or past an entry that `isAwaited`, whose client gets its own result.
 */
export function merge(entries: readonly Entry[], isAwaited: (sequence: number) => boolean): Merged[] {
  const merged: { sequence: number; write: TrackingWrite }[] = []
  const open = new Map<string, { series: Map<string, string>; points: number; into: (typeof merged)[0] }>()
  const close = (key: string) => {
    const { series, into } = open.get(key) ?? {}
    if (series && into) into.write = { ...(into.write as Log), series: [...series] }
    open.delete(key)
  }
  for (const { sequence, write } of entries) {
    const one = { sequence, write }
    if (!isFewPoints(write) || isAwaited(sequence)) {
      open.keys().forEach(close)
      merged.push(one)
      continue
    }
    const key = `${write.id} ${write.logger} ${write.sender?.task} ${write.sender?.attempt}`
    const group = open.get(key) ?? { series: new Map<string, string>(), points: 0, into: one }
    if (!open.has(key)) merged.push(one)
    open.set(key, group)
    // A point has 32 characters of base64 and no padding, so the texts can be joined.
    for (const [name, points] of write.series) group.series.set(name, (group.series.get(name) ?? '') + points)
    if ((group.points += pointsIn(write)) > pointsPerWrite - fewPoints) close(key)
  }
  open.keys().forEach(close)
  return merged
}
