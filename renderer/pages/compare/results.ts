import { figure } from '../../ui/format.ts'
import { lowerIsBetter } from '../runs/fields.ts'
import type { Subject } from '../runs/subjects.ts'

/** Both values can be NaN or infinite. */
export interface Result {
  readonly best: number
  readonly last: number
}

export interface MetricRow {
  readonly key: string
  /** The lowest value is the best. */
  readonly lower: boolean
  readonly results: readonly (Result | undefined)[]
  /** The best value of all runs. Undefined if the values do not differ. */
  readonly winner: number | undefined
}

/** Returns each subject's best value of a metric. `reversed` overrides the direction that its name suggests. */
export function resultsOf(subjects: readonly Subject[], key: string, reversed: boolean): MetricRow {
  const lower = lowerIsBetter(key) !== reversed
  const results = subjects.map(({ metrics }) => {
    const summary = metrics.get(key)
    return summary && { best: Number(lower ? summary.min : summary.max), last: Number(summary.last) }
  })
  const values = results.map((result) => result?.best ?? NaN).filter(Number.isFinite)
  const winner = lower ? Math.min(...values) : Math.max(...values)
  return { key, lower, results, winner: new Set(values).size > 1 ? winner : undefined }
}

/** Returns the difference of `value` from `base`, with a text such as `+0.02 (+4%)`. */
export function differenceOf(value: number, base: number): { readonly by: number; readonly text: string } {
  const by = value - base
  const signed = (text: string) => (by > 0 ? `+${text}` : text)
  const share = base === 0 || by === 0 ? '' : ` (${signed(`${figure((100 * by) / Math.abs(base))}%`)})`
  return { by, text: by === 0 ? '±0' : signed(figure(by)) + share }
}
