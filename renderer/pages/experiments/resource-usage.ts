import type { Experiment, MetricSeries } from '../../../contract/api/objects.ts'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { isFinal } from '../../../contract/workload/states.ts'
import { isUse, summariesOf, useKeys } from '../../../contract/workload/task-use.ts'
import { taskName } from '../../../contract/workload/tasks.ts'
import { t } from '../../messages/resource-usage.ts'
import type { Curve } from '../../ui/chart-data.ts'
import { cores, percent } from '../../ui/format.ts'

interface MetricChart {
  readonly title: string
  readonly curves: readonly Curve[]
}

const MiB = 1024 ** 2
const GiB = 1024 ** 3
const MB = 1e6
interface Part {
  readonly title: string
  readonly scale: number
  /** Distinguishes the curves within one chart. */
  readonly label: string
}

/** `isSmall` means that no task used as much as 1 GiB. */
function partOf(key: string, isSmall: boolean): Part | undefined {
  const gpu = /^system\/gpu_(\d+)_(percent|memory_bytes)$/.exec(key)
  if (gpu)
    return gpu[2] === 'percent'
      ? { title: t.gpu, scale: 1, label: `GPU ${gpu[1]}` }
      : { title: t.gpuMemory, scale: GiB, label: `GPU ${gpu[1]}` }
  const parts: Record<string, Part> = {
    [useKeys.cpu]: { title: t.cpus, scale: 1, label: '' },
    [useKeys.memory]: isSmall
      ? { title: t.memory('MiB'), scale: MiB, label: '' }
      : { title: t.memory('GiB'), scale: GiB, label: '' },
    [useKeys.received]: { title: t.network, scale: MB, label: t.received },
    [useKeys.sent]: { title: t.network, scale: MB, label: t.sent },
    [useKeys.read]: { title: t.disk, scale: MB, label: t.read },
    [useKeys.written]: { title: t.disk, scale: MB, label: t.written },
  }
  return parts[key]
}

/** The maximum number of tasks in a chart. */
const mostTasks = 8

/** Returns whether all usage samples lie within two minutes, so that the axis should show seconds. */
export const isBrief = (series: readonly MetricSeries[]): boolean =>
  series.every(({ key, points }) => !isUse(key) || (points.at(-1)?.[0] ?? 0) < 120)

const tookGiB = ({ key, points }: MetricSeries): boolean =>
  key === useKeys.memory && points.some(([, value]) => Number(value) >= GiB)

/** Returns one chart for each resource. The x axis is minutes since the start, or seconds for short runs. */
export function usageCharts({ tasks }: Experiment, series: readonly MetricSeries[]): MetricChart[] {
  const shown = tasks
    .filter(({ id }) => series.some(({ task, key }) => task === id && isUse(key)))
    .slice(0, mostTasks)
  const charts = new Map<string, Curve[]>()
  const isSmall = !series.some(tookGiB)
  const spanOf = isBrief(series) ? Math.round : (second: number) => Math.round(second / 6) / 10
  for (const task of shown)
    for (const { key, points } of series.filter((one) => one.task === task.id)) {
      const part = partOf(key, isSmall)
      if (!part) continue
      const label =
        [shown.length > 1 ? taskName(task) : '', part.label].filter(Boolean).join(' ') || part.title
      const drawn = points.map(
        ([second, value]) => [spanOf(second), typeof value === 'number' ? value / part.scale : null] as const,
      )
      charts.set(part.title, [...(charts.get(part.title) ?? []), { label, points: drawn }])
    }
  // Omit the disk and network charts if all their values are zero.
  const isFlat = ({ points }: Curve) => points.every(([, value]) => !value)
  return [...charts]
    .filter(([title, curves]) => ![t.network, t.disk].includes(title) || !curves.every(isFlat))
    .map(([title, curves]) => ({ title, curves }))
}

/** The minimum run time for usage hints, in seconds. */
const judged = 600
/** A request counts as too large if less than this fraction was used. */
const half = 0.5

/**
 * Returns hints about resources that were requested but not used. Only finished runs of at least 10 minutes
 * get hints.
 */
export function advice(experiment: Experiment, series: readonly MetricSeries[]): string[] {
  const { state, tasks, started_at, finished_at } = experiment
  const ran = (Date.parse(finished_at ?? '') - Date.parse(started_at ?? '')) / 1000
  if (!isFinal(state) || !(ran >= judged)) return []
  const uses = summariesOf(series)
  const most = (values: readonly (number | undefined)[]) =>
    Math.max(...values.map((value) => value ?? Infinity))
  const requested = (kind: 'cpu' | 'memory') => Math.min(...tasks.map(({ resources }) => resources[kind]))
  const busy = uses.flatMap(({ gpus }) => gpus.flatMap((gpu) => gpu.busy?.mean ?? []))
  const mean = busy.reduce((sum, one) => sum + one, 0) / busy.length
  const cpu = most(uses.map((use) => use.cpu?.peak))
  const memory = most(uses.map((use) => use.memory?.peak))
  return [
    ...(busy.length && mean < 100 * half ? [t.idleGpus(percent(mean))] : []),
    ...(uses.length && cpu < requested('cpu') * half && requested('cpu') > 1
      ? [t.fewerCpus(cores(cpu), cores(requested('cpu')))]
      : []),
    ...(uses.length && memory < requested('memory') * half
      ? [t.lessMemory(formatBytes(Math.round(memory)), formatBytes(requested('memory')))]
      : []),
  ]
}
