/** One curve: x grows, y is null where there is no drawable value. */
export interface Curve {
  readonly label: string
  /** Which of the series' colours; default: the one of its place in the chart. */
  readonly color?: number
  readonly points: readonly (readonly [x: number, y: number | null])[]
  /** Marks an auxiliary curve, which is not in the legend. The area from a `high` curve to the next, `low` one is filled. */
  readonly style?: 'faint' | 'high' | 'low'
  /** The NaN and infinite values, which are drawn as triangles at the edge of the chart. */
  readonly marks?: readonly (readonly [x: number, value: string])[]
}

export type Range = readonly [from: number, to: number]

/**
 * Downsamples a curve to at most `max` points. The first and last points, and the minimum, the maximum and one gap
 * of each bucket, are preserved.
 */
export function thin(points: Curve['points'], max: number): Curve['points'] {
  if (points.length <= max || max < 4) return points
  const stretches = Math.floor((max - 2) / (points.some(([, y]) => y === null) ? 3 : 2))
  const inner = points.length - 2
  const retained: (readonly [number, number | null])[] = [points[0]!]
  for (let at = 0; at < stretches; at++) {
    const from = 1 + Math.floor((at * inner) / stretches)
    const to = 1 + Math.floor(((at + 1) * inner) / stretches)
    let low = from
    let high = from
    let gap: number | undefined
    for (let i = from; i < to; i++) {
      if ((points[i]![1] ?? Infinity) < (points[low]![1] ?? Infinity)) low = i
      if ((points[i]![1] ?? -Infinity) > (points[high]![1] ?? -Infinity)) high = i
      if (points[i]![1] === null) gap = i
    }
    for (const i of new Set([low, high, gap ?? low].sort((a, b) => a - b))) retained.push(points[i]!)
  }
  retained.push(points.at(-1)!)
  return retained
}

/** All curves over one x axis, as uPlot wants them; undefined marks "no point of this curve here" and draws no gap. */
export function align(curves: readonly Curve[]): [number[], ...(number | null | undefined)[][]] {
  const xs = [...new Set(curves.flatMap((curve) => curve.points.map(([x]) => x)))].sort((a, b) => a - b)
  const place = new Map(xs.map((x, at) => [x, at]))
  const columns = curves.map((curve) => {
    const column = new Array<number | null | undefined>(xs.length).fill(undefined)
    for (const [x, y] of curve.points) column[place.get(x)!] = y
    return column
  })
  return [xs, ...columns]
}

/** The value of a curve at the x nearest below, for the legend. */
export function valueAt(curve: Curve, x = Infinity): number | string | null | undefined {
  const point = curve.points.findLast(([at]) => at <= x)
  return point && (point[1] ?? curve.marks?.find(([at]) => at === point[0])?.[1] ?? null)
}

/** Returns about five round numbers from `min` to `max`. On a logarithmic axis, both must be positive. */
export function ticksOf(min: number, max: number, log: boolean): number[] {
  const multiples = (from: number, to: number, step: number) =>
    Array.from({ length: 8 }, (_, at) => (Math.floor(from / step) + at) * step).filter(
      (one) => one <= to + step,
    )
  const within = (ticks: number[]) =>
    [...new Set(ticks.map((tick) => Number(tick.toPrecision(12))))].filter(
      (tick) => tick >= min && tick <= max,
    )
  if (min === max) return [min]
  if (log && max / min >= 10) {
    const from = Math.log10(min)
    const to = Math.log10(max)
    const powers = multiples(from, to, Math.ceil((to - from) / 6)).map((exponent) => 10 ** exponent)
    return within(to - from < 3 ? powers.flatMap((power) => [power, 3 * power]) : powers)
  }
  const least = (max - min) / 6
  const power = 10 ** Math.floor(Math.log10(least))
  return within(multiples(min, max, power * ([1, 2, 5].find((factor) => factor * power >= least) ?? 10)))
}

const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 9 })

/** Formats a value of an x axis, which can be a step, a learning rate or billions of tokens. */
export function tickText(x: number): string {
  if (x && Math.abs(x) < 1e-3) return Number(x.toPrecision(6)).toExponential()
  return Math.abs(x) >= 1e6 && x % 1000 === 0 ? compact.format(x) : String(Number(x.toFixed(6)))
}

/** Returns a y range with a margin. A curve that is flat within rounding is centered, or uPlot's tick loop would never end. */
export function withRoom(_plot: unknown, min: number | null, max: number | null): [number, number] {
  if (min === null || max === null) return [0, 1]
  const padding = max - min <= Math.abs(max) * 1e-12 ? Math.abs(max) * 0.1 || 1 : (max - min) * 0.06
  return [min >= 0 && min - padding < 0 ? 0 : min - padding, max + padding]
}

/** Drops the points whose x, in seconds since 1970, is thousands of years away. uPlot's tick loop needs valid dates to end. */
export const withValidTimes = (points: Curve['points']): Curve['points'] =>
  points.filter(([x]) => Math.abs(x) < 1e11)
