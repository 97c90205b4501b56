import type { RunSeries } from '../../../contract/tracking/run.ts'
import type { Curve } from '../../ui/chart-data.ts'
import { inOrder } from '../../ui/order.ts'
import type { Line } from './layout.ts'
import { type Axis, metricOfAxis } from './view.ts'

type Points = Curve['points']
export type LoadedLine = Line & RunSeries

export const unitMs = { seconds: 1000, minutes: 60_000, hours: 3_600_000 } as const

/** Returns a unit of elapsed time that suits the longest series. */
export function unitFor(series: readonly RunSeries[]): keyof typeof unitMs {
  const longest = Math.max(...series.map(({ points, start_time }) => (points.at(-1)?.[2] ?? 0) - start_time))
  return longest < 5 * unitMs.minutes ? 'seconds' : longest < 5 * unitMs.hours ? 'minutes' : 'hours'
}

/** Whether the points were logged without steps. They are then numbered in the order of their times. */
export const isStepless = ({ points }: RunSeries): boolean =>
  points.length > 1 && points.every(([step]) => step === points[0]?.[0])

function positionsOf(series: RunSeries, axis: Axis, unit: number): number[] {
  const { points, count, start_time } = series
  if (metricOfAxis(axis)) return points.map(([, , , x]) => Number(x))
  if (axis !== 'step') return points.map(([, , time]) => (axis === 'time' ? time : time - start_time) / unit)
  if (isStepless(series)) return points.map((_, at) => Math.round((at * (count - 1)) / (points.length - 1)))
  return points.map(([step]) => step)
}

/** A metric can fall or repeat, but x must grow. Points are sorted, and those with the same x become their mean. */
function ascending(points: Points): Points {
  const placed = points.filter(([x]) => Number.isFinite(x)).sort(([a], [b]) => a - b)
  return [...Map.groupBy(placed, ([x]) => x)].map(([x, same]) => {
    const ys = same.flatMap(([, y]) => y ?? [])
    return [x, ys.length ? ys.reduce((sum, y) => sum + y) / ys.length : null]
  })
}

/**
 * Returns the exponential moving average with bias correction (Kingma and Ba 2015, section 3). `weight` is in
 * [0, 1). Gaps stay gaps, and do not affect later values.
 */
export function smooth(points: Points, weight: number): Points {
  let sum = 0
  let total = 0
  return points.map(([x, y]) => {
    if (y === null) return [x, y]
    sum = sum * weight + y
    total = total * weight + 1
    return [x, sum / total]
  })
}

/** Interpolates a curve linearly at ascending positions. The value is null in gaps and beyond both ends. */
function resample(points: Points, xs: readonly number[]): (number | null)[] {
  let next = 0
  return xs.map((x) => {
    while ((points[next]?.[0] ?? Infinity) <= x) next++
    const [x0, y0] = points[next - 1] ?? [NaN, null]
    const [x1, y1] = points[next] ?? [NaN, null]
    if (x0 === x) return y0
    return y0 === null || y1 === null ? null : y0 + ((y1 - y0) * (x - x0)) / (x1 - x0)
  })
}

/** Returns the mean, maximum and minimum of the curves that have a value at each x. */
function aggregate(members: readonly Curve[], label: string, color: number): Curve[] {
  const xs = [...new Set(members.flatMap(({ points }) => points.map(([x]) => x)))].sort((a, b) => a - b)
  const columns = members.map(({ points }) => resample(points, xs))
  const rows = xs.map((_, at) => columns.map((column) => column[at]).filter((y) => y != null))
  const curve = (of: (...values: number[]) => number): Curve => ({
    label,
    color,
    points: rows.map((values, at) => [xs[at]!, values.length ? of(...values) : null]),
  })
  const mean = (...values: number[]) => values.reduce((sum, value) => sum + value) / values.length
  return [
    { ...curve(Math.max), style: 'high' },
    { ...curve(Math.min), style: 'low' },
    { ...curve(mean), marks: members.flatMap(({ marks = [] }) => marks) },
  ]
}

/** Returns the curves of one chart. `unit` is the length of one unit of a time axis, in milliseconds. */
export function curvesOf(lines: readonly LoadedLine[], axis: Axis, unit: number, smoothing: number): Curve[] {
  const raw = lines.map((line) => {
    const xs = positionsOf(line, axis, unit)
    const logged: Points = line.points.map(([, y], at) => [xs[at]!, typeof y === 'number' ? y : null])
    const points = metricOfAxis(axis) ? ascending(logged) : logged
    const marks = line.points.flatMap(([, y], at) => (typeof y === 'number' ? [] : [[xs[at]!, y] as const]))
    return { label: line.label, color: line.color, group: line.group, points, marks }
  })
  const curves = raw.map((curve) => ({ ...curve, points: smooth(curve.points, smoothing) }))
  const groups = [...new Set(lines.flatMap(({ group }) => group ?? []))].sort(inOrder)
  if (groups.length)
    return groups.flatMap((name) => {
      const members = curves.filter(({ group }) => group === name)
      return aggregate(members, `${name} (${members.length})`, members[0]!.color)
    })
  const faint = smoothing && raw.length <= 10 ? raw : []
  return [...faint.map((curve): Curve => ({ ...curve, style: 'faint' })), ...curves]
}

/** Returns the points as CSV, without smoothing. Names that a spreadsheet would run as formulas are escaped. */
export async function csvOf(lines: readonly LoadedLine[], xKey?: string): Promise<string> {
  const { default: papa } = await import('papaparse')
  const data = lines.flatMap(({ run, name, key, points }) =>
    points.map(([step, value, time, x]) => [
      run,
      name,
      key,
      step,
      time,
      Number(value),
      ...(xKey ? [Number(x)] : []),
    ]),
  )
  return papa.unparse(
    { fields: ['run', 'name', 'key', 'step', 'time', 'value', ...(xKey ? [xKey] : [])], data },
    { escapeFormulae: true },
  )
}
