import type { MetricSeries } from '../api/objects.ts'

/** The sources of metric series: logged by the command, measured by the node, or both. */
export const metricSources = ['command', 'node', 'all'] as const
export type MetricSource = (typeof metricSources)[number]

/**
 * The key prefix of resource usage metrics. They are stored and read like the metrics that a command logs. Each key
 * includes its unit.
 */
export const usePrefix = 'system/'

export const useKeys = {
  cpu: 'system/cpu_cores',
  memory: 'system/memory_bytes',
  received: 'system/network_received_bytes_per_second',
  sent: 'system/network_sent_bytes_per_second',
  read: 'system/disk_read_bytes_per_second',
  written: 'system/disk_written_bytes_per_second',
} as const

/** Returns the usage keys of a GPU, by its index within the task. */
export const gpuUseKeys = (at: number) =>
  ({ busy: `system/gpu_${at}_percent`, memory: `system/gpu_${at}_memory_bytes` }) as const

export const isUse = (key: string): boolean => key.startsWith(usePrefix)

export interface Measured {
  /** The time-weighted mean. */
  readonly mean: number
  readonly peak: number
}

/** A task's overall resource usage. Values that were not measured are absent. */
export interface UseSummary {
  readonly task: string
  readonly cpu?: Measured
  readonly memory?: Measured
  /** Usage per GPU, by index within the task. */
  readonly gpus: readonly { readonly busy?: Measured; readonly memory?: Measured }[]
  /** Network and disk totals, in bytes. */
  readonly received?: number
  readonly sent?: number
  readonly read?: number
  readonly written?: number
}

type Series = Pick<MetricSeries, 'key' | 'task' | 'points'>

/** Returns a usage summary for each measured task, in the order of `series`. */
export function summariesOf(series: readonly Series[]): UseSummary[] {
  const tasks = [...new Set(series.filter(({ key }) => isUse(key)).map(({ task }) => task))]
  return tasks.map((task) => {
    const found = (key: string) => measured(series.find((one) => one.task === task && one.key === key))
    const level = (key: string) => found(key)?.level
    const gpus: { busy?: Measured; memory?: Measured }[] = []
    for (let keys = gpuUseKeys(0); found(keys.busy) ?? found(keys.memory); keys = gpuUseKeys(gpus.length))
      gpus.push(given({ busy: level(keys.busy), memory: level(keys.memory) }))
    const { cpu, memory, received, sent, read, written } = useKeys
    return {
      task,
      gpus,
      ...given({
        cpu: level(cpu),
        memory: level(memory),
        received: found(received)?.total,
        sent: found(sent)?.total,
        read: found(read)?.total,
        written: found(written)?.total,
      }),
    }
  })
}

type Given<T> = { [K in keyof T]?: Exclude<T[K], undefined> }
const given = <T extends object>(fields: T): Given<T> =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Given<T>

/** Summarizes a series. Each value covers the interval since the previous point. Steps are seconds since the start. */
function measured(series: Series | undefined): { level: Measured; total: number } | undefined {
  const points = (series?.points ?? []).flatMap(([step, value]) =>
    typeof value === 'number' ? [{ step, value }] : [],
  )
  const last = points.at(-1)
  if (!last) return undefined
  let total = 0
  let before = 0
  for (const { step, value } of points) {
    total += value * Math.max(0, step - before)
    before = step
  }
  const mean = last.step > 0 ? total / last.step : last.value
  return { level: { mean, peak: points.reduce((most, { value }) => Math.max(most, value), 0) }, total }
}
