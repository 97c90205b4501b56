import { ProblemError } from '../../../contract/api/problem.ts'
import { intact } from './checksums.ts'
import type { Connection } from './connection.ts'
import type { SeriesRow, Window } from './series.ts'

/** A point of one metric, with the value that another metric has at its step. */
export type JoinedPoint = [step: number, value: number, time: number, x: number]

/** Both series are read into memory, where a point takes 24 bytes. */
const mostPoints = 5_000_000

/** Returns the steps, values and times of a series, ordered by step and time. */
function columnsOf(db: Connection, { n, key, count }: SeriesRow) {
  if (count > mostPoints)
    throw new ProblemError('too_large', `Metric ${key} has more than ${mostPoints} points.`, {
      hint: 'Use the step or the time as the x axis.',
    })
  const chunks = db.column<Uint8Array>(
    `SELECT points FROM chunks WHERE series = ? AND ${intact.points} ORDER BY min_step, n`,
    n,
  )
  const all = new Float64Array(count * 3)
  Buffer.concat(chunks, all.byteLength).copy(Buffer.from(all.buffer))
  const cell = (row: number, column: number) => all[3 * row + column] as number
  const compare = (a: number, b: number) => cell(a, 0) - cell(b, 0) || cell(a, 2) - cell(b, 2)
  const rows = new Uint32Array(count).map((_, row) => row)
  if (rows.some((row) => row > 0 && compare(row - 1, row) > 0)) rows.sort(compare)
  db.checkTime()
  const column = (index: number) => (at: number) => cell(rows[at] as number, index)
  return { count, step: column(0), value: column(1), time: column(2) }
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
  const [y, x] = [columnsOf(db, series), columnsOf(db, axis)]
  const [rows, xs] = [new Uint32Array(y.count), new Float64Array(y.count)]
  let count = 0
  for (let row = 0, at = 0; row < y.count; row++) {
    const [step, time] = [y.step(row), y.time(row)]
    while (at + 1 < x.count && x.step(at) < step) at++
    while (
      at + 1 < x.count &&
      x.step(at + 1) === step &&
      x.time(at + 1) - time <= Math.abs(time - x.time(at))
    )
      at++
    const value = x.value(at)
    if (x.step(at) !== step || !Number.isFinite(value) || value < from || value > to) continue
    rows[count] = row
    xs[count++] = value
  }
  const [valueAt, xAt] = [(at: number) => y.value(rows[at] as number), (at: number) => xs[at] as number]
  return outline(count, max_points, valueAt, xAt).map((at) => {
    const row = rows[at] as number
    return [y.step(row), y.value(row), y.time(row), xAt(at)]
  })
}

type Column = (at: number) => number

/**
 * Chooses up to `most` of `count` positions: both ends, and in each interval the extremes of both axes and the first
 * value that is not finite. An x that turns back therefore loses none of its turning points.
 */
function outline(count: number, most: number, value: Column, x: Column): number[] {
  if (count <= most) return Array.from({ length: count }, (_, at) => at)
  const chosen = new Set([0, count - 1])
  const intervals = Math.floor((most - 2) / 5)
  for (let interval = 0; interval < intervals; interval++) {
    const [start, end] = [interval, interval + 1].map((one) => Math.floor((one * count) / intervals))
    let [low, high, left, right, gap] = [-1, -1, start as number, start as number, -1]
    for (let at = left; at < (end as number); at++) {
      if (x(at) < x(left)) left = at
      if (x(at) > x(right)) right = at
      if (Number.isFinite(value(at))) {
        if (low < 0 || value(at) < value(low)) low = at
        if (high < 0 || value(at) > value(high)) high = at
      } else if (gap < 0) gap = at
    }
    for (const at of [low, high, left, right, gap]) if (at >= 0) chosen.add(at)
  }
  return [...chosen].sort((a, b) => a - b)
}
