import { ProblemError } from '../../../contract/api/problem.ts'
import { pointBytes } from '../points.ts'
import { verifiedRows } from './checksums.ts'
import type { Connection } from './connection.ts'
import type { SeriesRow, Window } from './series.ts'

/** A point of one metric, with the value that another metric has at its step. */
export type JoinedPoint = [step: number, value: number, time: number, x: number]

/** Both series are read into memory. */
const mostPoints = 5_000_000

/** Returns the step, value and time of each point in one array, ordered by step and time. */
function cellsOf(db: Connection, { n, key, count }: SeriesRow): Float64Array {
  if (count > mostPoints)
    throw new ProblemError('too_large', `Metric ${key} has more than ${mostPoints} points.`, {
      hint: 'Use the step or the time as the x axis.',
    })
  db.checkTime()
  const bytes = new Uint8Array(count * pointBytes)
  let filled = 0
  for (const { points } of verifiedRows<{ points: Uint8Array }>(db, 'points', n)) {
    bytes.set(points, filled)
    filled += points.length
  }
  const cells = new Float64Array(bytes.buffer, 0, filled / 8)
  const compare = (a: number, b: number) => cells[a]! - cells[b]! || cells[a + 2]! - cells[b + 2]!
  let ordered = 3
  while (ordered < cells.length && compare(ordered - 3, ordered) <= 0) ordered += 3
  if (ordered >= cells.length) return cells
  const starts = Array.from({ length: cells.length / 3 }, (_, at) => 3 * at).sort(compare)
  return cells.map((_, at) => cells[starts[Math.floor(at / 3)]! + (at % 3)]!)
}

/**
 * Returns the points of `series` at the steps where `axis` has a finite value from `from` to `to`, ordered by step. If a
 * step has several values of `axis`, the nearest in time counts.
 */
export function sampleJoined(
  db: Connection,
  series: SeriesRow,
  axis: SeriesRow,
  window: Window,
): JoinedPoint[] {
  const { from = -Infinity, to = Infinity, max_points } = window
  const y = cellsOf(db, series)
  const x = cellsOf(db, axis)
  const xs = new Float64Array(y.length / 3)
  // The points that have an x move to the front of `y`.
  let count = 0
  for (let start = 0, at = 0; start < y.length; start += 3) {
    const step = y[start]!
    const time = y[start + 2]!
    while (at + 3 < x.length && x[at]! < step) at += 3
    while (at + 3 < x.length && x[at + 3] === step && x[at + 5]! - time <= Math.abs(time - x[at + 2]!))
      at += 3
    const value = x[at + 1]!
    if (x[at] !== step || !Number.isFinite(value) || value < from || value > to) continue
    for (let cell = 0; cell < 3; cell++) y[3 * count + cell] = y[start + cell]!
    xs[count++] = value
  }
  return outline(y, xs.subarray(0, count), max_points).map((at) => [
    y[3 * at]!,
    y[3 * at + 1]!,
    y[3 * at + 2]!,
    xs[at]!,
  ])
}

/**
 * Chooses up to `most` points: both ends, and in each interval the extremes of both axes and the first value that is
 * not finite. An x that turns back therefore keeps its turning points.
 */
function outline(cells: Float64Array, xs: Float64Array, most: number): number[] {
  if (xs.length <= most) return [...xs.keys()]
  const chosen = new Set([0, xs.length - 1])
  const intervals = Math.floor((most - 2) / 5)
  for (let interval = 1, at = 0; interval <= intervals; interval++) {
    let low = -1
    let high = -1
    let left = at
    let right = at
    let gap = -1
    for (const end = (interval * xs.length) / intervals; at < end; at++) {
      const value = cells[3 * at + 1]!
      if (xs[at]! < xs[left]!) left = at
      if (xs[at]! > xs[right]!) right = at
      if (Number.isFinite(value)) {
        if (low < 0 || value < cells[3 * low + 1]!) low = at
        if (high < 0 || value > cells[3 * high + 1]!) high = at
      } else if (gap < 0) gap = at
    }
    for (const one of [low, high, left, right, gap]) if (one >= 0) chosen.add(one)
  }
  return [...chosen].sort((a, b) => a - b)
}
