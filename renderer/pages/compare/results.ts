import type { Experiment, MetricSeries } from '../../../contract/api/objects.ts'
import type { Curve } from '../../ui/chart-data.ts'
import { figure } from '../../ui/format.ts'
import { inOrder } from '../../ui/order.ts'
import { drawable } from '../experiments/metrics.ts'

/** An experiment among those that are compared. */
export interface Run {
  readonly experiment: Experiment
  /** The experiment's name, with an ID suffix if the name is not unique. */
  readonly label: string
  /** Index into the chart palette. */
  readonly color: number
  /** Undefined while they are read. */
  readonly series: readonly MetricSeries[] | undefined
}

export function labelsOf(experiments: readonly Experiment[]): string[] {
  return experiments.map(({ id, name }) =>
    experiments.some((other) => other.name === name && other.id !== id)
      ? `${name} ${id.split('-').at(-1) ?? id}`
      : name,
  )
}

/** If several tasks log the same metric, the first task's series is used. */
const seriesOf = ({ series }: Run, key: string) => series?.find((one) => one.key === key)

export const metricsOf = (runs: readonly Run[]): string[] =>
  [...new Set(runs.flatMap(({ series }) => series?.map(({ key }) => key) ?? []))].sort(inOrder)

export type Along = 'step' | 'time'
export type TimeUnit = keyof typeof unitSeconds
const unitSeconds = { seconds: 1, minutes: 60, hours: 3600 } as const

const secondsOf = ({ experiment }: Run, { task, points }: MetricSeries): number[] => {
  const begin = experiment.tasks.find(({ id }) => id === task)?.started_at ?? points[0]?.[2] ?? ''
  return points.map(([, , time]) => Math.max(0, (Date.parse(time) - Date.parse(begin)) / 1000))
}

/** Returns a time unit that suits the longest run. */
export function unitFor(runs: readonly Run[]): TimeUnit {
  const ends = ({ points, ...series }: MetricSeries) => ({
    ...series,
    points: points.filter((_, at) => at === 0 || at === points.length - 1),
  })
  const longest = Math.max(
    0,
    ...runs.flatMap((run) => run.series?.map((series) => secondsOf(run, ends(series)).at(-1) ?? 0) ?? []),
  )
  return longest < 300 ? 'seconds' : longest < 5 * 3600 ? 'minutes' : 'hours'
}

/** Returns one curve for each run that logged metric `key`. Times are relative to the start of each run. */
export function curvesOf(runs: readonly Run[], key: string, along: Along, unit: TimeUnit): Curve[] {
  return runs.flatMap((run) => {
    const series = seriesOf(run, key)
    if (!series) return []
    const { label, color } = run
    const steps = drawable(series.points)
    if (along === 'step') return [{ label, color, points: steps }]
    const times = secondsOf(run, series)
    const points = steps.map(([, y], at) => {
      const x = (times[at] ?? 0) / unitSeconds[unit]
      return [Math.round(x * 100) / 100, y] as const
    })
    return [{ label, color, points }]
  })
}

/** The short ones as whole words alone: `wer` stands in answer, `time` in sentiment, `fid` in confidence. */
const lowerWins =
  /loss|error|perplexity|latency|runtime|seconds|memory|drift|(?<![a-z])(?:err|ppl|nll|mse|mae|rmse|wer|cer|fid|time)(?![a-z])/i
const inWords = (key: string) => key.replaceAll(/([a-z])([A-Z])/g, '$1 $2')

export interface Result {
  readonly best: number
  /** Where it was reached. */
  readonly step: number
  readonly last: number | null
}

export interface MetricRow {
  readonly key: string
  /** The lowest value is the best. */
  readonly lower: boolean
  readonly results: readonly (Result | undefined)[]
  /** The best value of all runs. Undefined if the values do not differ. */
  readonly winner: number | undefined
}

/**
 * Returns each run's best value for each metric. `turned` lists the metrics whose direction, guessed from the
 * name, is reversed.
 */
export function resultsOf(runs: readonly Run[], turned: ReadonlySet<string>): MetricRow[] {
  return metricsOf(runs).map((key) => {
    const lower = lowerWins.test(inWords(key)) !== turned.has(key)
    const results = runs.map((run) => resultOf(drawable(seriesOf(run, key)?.points ?? []), lower))
    const values = results.flatMap((result) => result?.best ?? [])
    const winner = lower ? Math.min(...values) : Math.max(...values)
    return { key, lower, results, winner: new Set(values).size > 1 ? winner : undefined }
  })
}

/** Returns the difference of `value` from `base`, with a text such as `+0.02 (+4%)`. */
export function differenceOf(value: number, base: number): { readonly by: number; readonly text: string } {
  const by = value - base
  const signed = (text: string) => (by > 0 ? `+${text}` : text)
  const share = base === 0 || by === 0 ? '' : ` (${signed(`${figure((100 * by) / Math.abs(base))}%`)})`
  return { by, text: by === 0 ? '±0' : signed(figure(by)) + share }
}

function resultOf(points: Curve['points'], lower: boolean): Result | undefined {
  let best: readonly [number, number] | undefined
  for (const [x, y] of points)
    if (y !== null && (best === undefined || (lower ? y < best[1] : y > best[1]))) best = [x, y]
  return best && { step: best[0], best: best[1], last: points.at(-1)?.[1] ?? null }
}
