import type { MetricSeries } from '../api/objects.ts'

/** Of which series somebody asks: those that a command logs, those that its node measures of it, or all. */
export const metricSources = ['command', 'node', 'all'] as const
export type MetricSource = (typeof metricSources)[number]

/**
 * What each attempt used of its host over time stands beside the metrics that its command logs, under names of its own:
 * read the same way, and kept after its end. A key says what is measured and in which unit.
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

/** Of the task's own GPUs, counted from 0 as it sees them. */
export const gpuUseKeys = (at: number) =>
  ({ busy: `system/gpu_${at}_percent`, memory: `system/gpu_${at}_memory_bytes` }) as const

export const isUse = (key: string): boolean => key.startsWith(usePrefix)

export interface Measured {
  /** Over the time it was measured. */
  readonly mean: number
  readonly peak: number
}

/** What a task used, all in all; what was not measured is absent. */
export interface UseSummary {
  readonly task: string
  readonly cpu?: Measured
  readonly memory?: Measured
  /** In the task's own order. */
  readonly gpus: readonly { readonly busy?: Measured; readonly memory?: Measured }[]
  /** Bytes. */
  readonly received?: number
  readonly sent?: number
  readonly read?: number
  readonly written?: number
}

type Series = Pick<MetricSeries, 'key' | 'task' | 'points'>

/** Of every task that was measured, in the order of `series`. */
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

/** Each value is of the time since the one before; the step is in seconds since the begin. */
function measured(series: Series | undefined): { level: Measured; total: number } | undefined {
  const points = (series?.points ?? []).flatMap(([step, value]) =>
    typeof value === 'number' ? [{ step, value }] : [],
  )
  const last = points.at(-1)
  if (!last) return undefined
  let [total, before] = [0, 0]
  for (const { step, value } of points) {
    total += value * Math.max(0, step - before)
    before = step
  }
  const mean = last.step > 0 ? total / last.step : last.value
  return { level: { mean, peak: points.reduce((most, { value }) => Math.max(most, value), 0) }, total }
}
