import type { RunSeries } from '../../../contract/tracking/run.ts'
import { unknown } from '../../ui/format.ts'
import { inOrder } from '../../ui/order.ts'
import { byRelevance } from '../runs/fields.ts'
import { metricKeysOf, type Subject } from '../runs/subjects.ts'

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

const phase = /^(?:train(?:ing)?|val(?:id(?:ation)?)?|test|eval)[/_.-](.+)$/i

/**
 * Sorts the metrics that contain `search` into charts, and single values without a curve. For one subject,
 * `train/loss` and `val_loss` share the chart "loss".
 */
export function layoutOf(subjects: readonly Subject[], search: string) {
  const keys = byRelevance(metricKeysOf(subjects, search))
  const isCurve = (key: string) => subjects.some(({ metrics }) => (metrics.get(key)?.count ?? 0) > 1)
  const curves = keys.filter(isCurve)
  if (subjects.length > 1)
    return { charts: (curves.length ? curves : keys).map((key) => ({ title: key, keys: [key] })), values: [] }
  const shared = new Map<string, string[]>()
  for (const key of curves) {
    const title = phase.exec(key)?.[1] ?? key
    shared.set(title, [...(shared.get(title) ?? []), key])
  }
  return {
    charts: [...shared].map(([title, keys]) => ({
      title: keys.length > 1 ? title : keys[0]!,
      keys: keys.sort(),
    })),
    values: keys.filter((key) => !isCurve(key)),
  }
}

/** Returns the lines of a chart. If `parameter` is not empty, the subjects are grouped by its value. */
export function linesOf(subjects: readonly Subject[], keys: readonly string[], parameter: string): Line[] {
  const groupOf = ({ params }: Subject) => `${parameter}=${params.get(parameter) ?? unknown}`
  const groups = [...new Set(subjects.map(groupOf))].sort(inOrder)
  return subjects.flatMap((subject, index) =>
    keys.flatMap((key, at) => {
      const metric = subject.metrics.get(key)
      if (!metric) return []
      const group = parameter && subjects.length > 1 ? groupOf(subject) : undefined
      const label = subjects.length > 1 ? subject.name : key
      const color = group ? groups.indexOf(group) : index + at
      return { ...metric, name: subject.name, key, label, color, group }
    }),
  )
}
