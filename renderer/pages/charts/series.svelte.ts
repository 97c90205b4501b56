import type { RunSeries } from '../../../contract/tracking/run.ts'
import type { Api } from '../../api/client.ts'
import type { Range } from '../../ui/chart-data.ts'
import { poll, Reading } from '../../ui/read.svelte.ts'
import type { Axis } from './curves.ts'
import type { Line } from './layout.ts'

interface Wanted {
  readonly lines: readonly Line[]
  readonly axis: Axis
  /** In steps or milliseconds. */
  readonly range: Range | undefined
}

interface Loaded {
  readonly version: string
  readonly axis: Axis
  readonly series: readonly RunSeries[]
}

/** Loads the series of a chart, and loads them again when they have grown. Call it while a component initializes. */
export function followSeries(api: Api, wanted: () => Wanted): Reading<Loaded> {
  const { lines, axis, range } = $derived(wanted())
  const request = $derived(JSON.stringify([axis, range, lines.map(({ run, key }) => [run, key])]))
  const reading: Reading<Loaded> = new Reading(async () => {
    const version = request + lines.map(({ count }) => count).join()
    if (reading.value?.version === version) return reading.value
    const max_points = Math.min(1000, Math.round(15_000 / lines.length))
    const shared = { x: axis, from: range?.[0], to: range?.[1], max_points }
    const replies = [...new Set(lines.map(({ key }) => key))].map((key) => {
      const runs = lines.filter((line) => line.key === key).map(({ run }) => run)
      return api.call('runs.series', { body: { ...shared, runs, key } })
    })
    return { version, axis, series: (await Promise.all(replies)).flatMap(({ series }) => series) }
  })
  $effect(() => {
    void request
    return poll(reading, 1000)
  })
  return reading
}
