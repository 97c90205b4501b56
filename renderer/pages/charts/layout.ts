import type { RunSeries } from '../../../contract/tracking/run.ts'
import { unknown } from '../../ui/format.ts'
import { inOrder } from '../../ui/order.ts'
import { byRelevance } from '../runs/fields.ts'
import type { Subject } from '../runs/subjects.ts'
import { groupTag, xAxisOf } from '../runs/tags.ts'
import type { Axis } from './view.ts'

/** One metric of one run in a chart. */
export interface Line {
  readonly run: string
  /** The name of the run. */
  readonly name: string
  readonly key: string
  /** The number of points that the run has logged. */
  readonly count: number
  /** The points, if they are loaded already. */
  readonly series?: RunSeries
  readonly label: string
  readonly color: number
  /** Lines of the same group are drawn as their mean and spread. */
  readonly group: string | undefined
}

export interface ChartPlan {
  readonly title: string
  readonly keys: readonly string[]
  /** The x axis if the user has chosen none. */
  readonly axis: Axis
}

const phase = /^(?:train(?:ing)?|val(?:id(?:ation)?)?|test|eval)[/_.-](.+)$/i

export const isSystemMetric = (key: string): boolean => key.startsWith('system/')

/** Returns the metric that a run has declared as the x axis of `key`, if every run with `key` has that metric. */
function defaultAxis(subjects: readonly Subject[], key: string): Axis {
  // The steps of system metrics only count the samples.
  if (isSystemMetric(key)) return 'elapsed'
  const having = subjects.filter(({ metrics }) => metrics.has(key))
  const declared = having.map(({ xAxes }) => xAxisOf(xAxes, key))
  // A run declares a metric as its own axis if the metric does not share its steps with the others.
  const x = !declared.includes(key) && declared.find(Boolean)
  return x && having.every(({ metrics }) => metrics.has(x)) ? `metrics.${x}` : 'step'
}

/**
 * Sorts metrics into charts, and single values without a curve. For one subject, `train/loss` and `val_loss` share the
 * chart "loss". Counters that serve as an x axis come last.
 */
export function layoutOf(subjects: readonly Subject[], metrics: readonly string[]) {
  const counters = new Set(subjects.flatMap(({ xAxes }) => [...(xAxes?.values() ?? [])]))
  const keys = byRelevance(metrics).sort((a, b) => Number(counters.has(a)) - Number(counters.has(b)))
  const isCurve = (key: string) => subjects.some(({ metrics }) => (metrics.get(key)?.count ?? 0) > 1)
  const curves = keys.filter(isCurve).map((key) => ({
    key,
    title: (subjects.length === 1 && phase.exec(key)?.[1]) || key,
    axis: defaultAxis(subjects, key),
  }))
  const charts = [...Map.groupBy(curves, ({ title, axis }) => `${title}\n${axis}`).values()].map(
    (shared): ChartPlan => {
      const { key, title, axis } = shared[0]!
      return { title: shared.length > 1 ? title : key, keys: shared.map((one) => one.key).sort(), axis }
    },
  )
  return { charts, values: keys.filter((key) => !isCurve(key)) }
}

export const groupOf = ({ params }: Subject, parameter: string): string =>
  (parameter === groupTag ? '' : `${parameter}=`) + (params.get(parameter) ?? unknown)

/** Returns the groups in the order of their colors. There are none without a parameter or for a single subject. */
export const groupsOf = (subjects: readonly Subject[], parameter: string): string[] =>
  parameter && subjects.length > 1
    ? [...new Set(subjects.map((one) => groupOf(one, parameter)))].sort(inOrder)
    : []

/** Returns the subjects with their colors. Those with the same value of `parameter` share a color. */
export function colored(subjects: readonly Subject[], parameter: string): (Subject & { color: number })[] {
  const groups = groupsOf(subjects, parameter)
  return subjects.map((one, at) => ({
    ...one,
    color: groups.length ? groups.indexOf(groupOf(one, parameter)) : (one.color ?? at),
  }))
}

/** Returns the lines of a chart. If `parameter` is not empty, the subjects are grouped by its value. */
export function linesOf(subjects: readonly Subject[], keys: readonly string[], parameter: string): Line[] {
  return colored(subjects, parameter).flatMap((subject) =>
    keys.flatMap((key, at) => {
      const metric = subject.metrics.get(key)
      if (!metric) return []
      const group = parameter && subjects.length > 1 ? groupOf(subject, parameter) : undefined
      const label = subjects.length > 1 ? subject.name : key
      return { ...metric, name: subject.name, key, label, color: subject.color + at, group }
    }),
  )
}
