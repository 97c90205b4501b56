import type { MediaEntry } from '../../../contract/tracking/media.ts'
import type { Range } from '../../ui/chart-data.ts'

/** The bins of one step that are not empty, in ascending order. */
export interface Histogram {
  readonly step: number
  readonly bins: readonly { readonly from: number; readonly to: number; readonly count: number }[]
}

export const rowCount = 48
const shades = 12

export const histogramsOf = (entries: readonly MediaEntry[]): Histogram[] =>
  entries.flatMap(({ step, media }) => {
    if (media.type !== 'histogram') return []
    const bins = media.counts.map((count, at) => ({
      from: media.edges[at]!,
      to: media.edges[at + 1]!,
      count,
    }))
    return { step, bins: bins.filter(({ count }) => count > 0) }
  })

/** Returns the ranges of steps and values that hold all histograms. The values always have a width. */
export function extentOf(histograms: readonly Histogram[]): { steps: Range; values: Range } {
  const steps = histograms.map(({ step }) => step)
  const ends = histograms.flatMap(({ bins }) => (bins[0] ? [bins[0].from, bins.at(-1)!.to] : []))
  const [min, max] = ends.length ? [Math.min(...ends), Math.max(...ends)] : [0, 0]
  const margin = max > min ? 0 : Math.abs(max) / 10 || 1
  return { steps: [Math.min(...steps), Math.max(...steps)], values: [min - margin, max + margin] }
}

/** Spreads the counts over equal rows, from the highest values down. The fullest row is 1. */
export function rowsOf({ bins }: Histogram, [min, max]: Range): number[] {
  const rows = new Array<number>(rowCount).fill(0)
  const place = (value: number) => Math.min(rowCount - 1e-9, ((max - value) / (max - min)) * rowCount)
  for (const { from, to, count } of bins) {
    const top = Math.max(0, place(to))
    const bottom = place(from)
    for (let row = Math.floor(top); row <= bottom; row++)
      rows[row]! +=
        bottom > top ? (count * (Math.min(bottom, row + 1) - Math.max(top, row))) / (bottom - top) : count
  }
  const most = Math.max(...rows) || 1
  return rows.map((count) => count / most)
}

/** Returns the median, assuming that the values of a bin are evenly spread. */
export function medianOf({ bins }: Histogram): number | undefined {
  let rest = bins.reduce((sum, { count }) => sum + count, 0) / 2
  for (const { from, to, count } of bins) {
    if (rest <= count) return from + ((to - from) * rest) / count
    rest -= count
  }
  return undefined
}

/** Returns the span of each histogram, from 0 to 100. It reaches halfway to its neighbors. */
export function spansOf(histograms: readonly Histogram[], [first, last]: Range): Range[] {
  if (first === last) return histograms.map(() => [0, 100])
  const xs = histograms.map(({ step }) => (100 * (step - first)) / (last - first))
  return xs.map((x, at) => [
    Math.max(0, (x + (xs[at - 1] ?? x - 2)) / 2),
    Math.min(100, (x + (xs[at + 1] ?? x + 2)) / 2),
  ])
}

/** Returns one SVG path for each shade, from the lightest. The square root keeps thin tails visible. */
export function shadesOf(columns: readonly (readonly number[])[], spans: readonly Range[]): string[] {
  const paths = new Array<string>(shades).fill('')
  for (const [at, [left, right]] of spans.entries())
    for (const [row, share] of columns[at]!.entries())
      if (share > 0)
        paths[Math.ceil(Math.sqrt(share) * shades) - 1] +=
          `M${left.toFixed(2)},${row}H${right.toFixed(2)}v1H${left.toFixed(2)}z`
  return paths
}
