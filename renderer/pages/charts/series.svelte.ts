import type { RunSeries } from '../../../contract/tracking/run.ts'
import type { Api } from '../../api/client.ts'
import type { Range } from '../../ui/chart-data.ts'
import { poll, Reading } from '../../ui/read.svelte.ts'
import type { Line } from './layout.ts'
import { type Axis, metricOfAxis } from './view.ts'

interface Wanted {
  readonly lines: readonly Line[]
  readonly axis: Axis
  /** In steps, milliseconds or values of the axis' metric. */
  readonly range: Range | undefined
}

interface Loaded {
  /** Describes the request that all series share. */
  readonly view: string
  /** The lines, each with the number of points that it had. */
  readonly lines: readonly Line[]
  readonly axis: Axis
  readonly series: readonly RunSeries[]
}

const isSame = (a: Line | RunSeries, b: Line) => a.run === b.run && a.key === b.key

/** Loads the series of a chart, and again those that have grown. Call it while a component initializes. */
export function followSeries(api: Api, wanted: () => Wanted): Reading<Loaded> {
  const { lines, axis, range } = $derived(wanted())
  const request = $derived(JSON.stringify([axis, range, lines.map(({ run, key }) => [run, key])]))
  const reading: Reading<Loaded> = new Reading(async () => {
    const x_key = metricOfAxis(axis)
    const shared = {
      ...(x_key ? { x_key } : { x: axis as 'step' | 'time' | 'elapsed' }),
      from: range?.[0],
      to: range?.[1],
      max_points: lines.length > 50 ? 150 : lines.length > 15 ? 300 : 1000,
    }
    const next = { view: JSON.stringify(shared), lines, axis }
    const old = reading.value?.view === next.view ? reading.value : undefined
    const stale = lines.filter(
      (line) => !old?.lines.some((one) => isSame(one, line) && one.count === line.count),
    )
    if (old && !stale.length) return old
    const replies = [...Map.groupBy(stale, ({ key }) => key)].map(([key, some]) =>
      api.call('runs.series', { body: { ...shared, runs: some.map(({ run }) => run), key } }),
    )
    const current = old?.series.filter((one) => !stale.some((line) => isSame(one, line))) ?? []
    return { ...next, series: [...current, ...(await Promise.all(replies)).flatMap(({ series }) => series)] }
  })
  $effect(() => {
    void request
    return poll(reading, 1000)
  })
  return reading
}
