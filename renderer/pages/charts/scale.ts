import { ticksOf } from '../../ui/chart-data.ts'
import { figure } from '../../ui/format.ts'
import { inOrder } from '../../ui/order.ts'

/** An axis for a parameter or a metric. Positions are from 0 to 1. */
export interface Scale {
  /** The position of each value. It is undefined if the value is missing, or not finite on a numeric axis. */
  readonly positions: readonly (number | undefined)[]
  readonly ticks: readonly { readonly position: number; readonly text: string }[]
}

const share = (value: number, from: number, to: number) => (from === to ? 0.5 : (value - from) / (to - from))

/** Chooses a categorical axis for text, a logarithmic one for numbers that span a factor of 100, or else a linear one. */
export function scaleOf(values: readonly (string | number | undefined)[]): Scale {
  if (values.some((value) => typeof value === 'string' && !Number.isFinite(Number(value.trim() || NaN)))) {
    const names = [...new Set(values.filter((value) => value !== undefined).map(String))].sort(inOrder)
    const place = (name: string) => share(names.indexOf(name), 0, names.length - 1)
    return {
      positions: values.map((value) => (value === undefined ? undefined : place(String(value)))),
      ticks: names
        .filter((_, at) => at % Math.ceil(names.length / 10) === 0)
        .map((name) => ({ position: place(name), text: shorten(name, 14) })),
    }
  }
  const numbers = values.map(Number)
  const distinct = [...new Set(numbers.filter(Number.isFinite))]
  const min = Math.min(...distinct)
  const max = Math.max(...distinct)
  const log = min > 0 && max / min >= 100
  const transform = log ? Math.log : Number
  const place = (value: number) => share(transform(value), transform(min), transform(max))
  const inner = ticksOf(min, max, log).filter((tick) => Math.abs(place(tick) - 0.5) < 0.38)
  // The values of a grid search are better ticks than round numbers, unless their labels would overlap.
  const isGrid = distinct.every((a) => distinct.every((b) => a === b || Math.abs(place(a) - place(b)) > 0.06))
  return {
    positions: numbers.map((value) => (Number.isFinite(value) ? place(value) : undefined)),
    ticks: (isGrid ? distinct : [min, ...inner, max]).map((tick) => ({
      position: place(tick),
      text: figure(tick),
    })),
  }
}

export const shorten = (text: string, length: number): string =>
  text.length > length ? `${text.slice(0, length - 1)}…` : text

/**
 * Returns the CSS color of one position: blue for the lowest, orange for the highest, and gray if it is missing. Colors
 * follow the percentile, so that one outlier does not make all others look alike.
 */
export function colorAt(positions: Scale['positions'], at: number): string {
  const own = positions[at]
  if (own === undefined) return 'var(--text-3)'
  const known = positions.filter((one) => one !== undefined)
  const percentile = share(known.filter((one) => one < own).length, 0, known.length - 1)
  return `color-mix(in oklch, var(--series-2) ${Math.round(percentile * 100)}%, var(--series-1))`
}
