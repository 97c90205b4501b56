import type { MetricSeries } from '../../../contract/api/objects.ts'
import type { Curve } from '../../ui/chart-data.ts'
import { inOrder } from '../../ui/order.ts'

export interface MetricChart {
  readonly title: string
  readonly curves: readonly Curve[]
}

const phase = /^(?:train(?:ing)?|val(?:id(?:ation)?)?|test|eval)[/_.-](.+)$/i

/** Returns the chart title for a metric. `train/loss` and `val_loss` share the chart "loss". */
export const chartOf = (key: string): string => phase.exec(key)?.[1] ?? key

/** Groups metric series into charts, with one curve for each phase and task. */
export function chartsOf(series: readonly MetricSeries[], nameOfTask: (id: string) => string): MetricChart[] {
  const severalTasks = new Set(series.map(({ task }) => task)).size > 1
  const charts = new Map<string, Curve[]>()
  for (const { key, task, points } of series) {
    const title = chartOf(key)
    const curves = charts.get(title) ?? []
    charts.set(title, curves)
    const label = severalTasks ? `${key} ${nameOfTask(task)}` : key
    curves.push({ label, points: drawable(points) })
  }
  return [...charts]
    .map(([title, curves]) => ({ title, curves: curves.toSorted((a, b) => (a.label < b.label ? -1 : 1)) }))
    .sort((a, b) => inOrder(a.title, b.title))
}

/** Converts metric points to (step, value) pairs. If all steps are equal, the index is used instead. */
export function drawable(points: MetricSeries['points']): Curve['points'] {
  const stepless = points.length > 1 && points.every(([step]) => step === points[0]?.[0])
  return points.map(
    ([step, value], at) => [stepless ? at : step, typeof value === 'number' ? value : null] as const,
  )
}
