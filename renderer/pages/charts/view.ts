import type { SeriesRequest } from '../../../contract/tracking/run.ts'
import type { Router } from '../../app/router.svelte.ts'

/** `metrics.KEY` plots against the values that another metric has at the same steps. */
export type Axis = SeriesRequest['x'] | `metrics.${string}`

export const metricOfAxis = (axis: string): string | undefined => /^metrics\.(.+)/.exec(axis)?.[1]

/** Reads the settings that all charts of a page share from its URL. */
export function chartView(router: Pick<Router, 'query'>) {
  const x = router.query('x')
  return {
    /** Undefined lets each chart use its default. */
    axis: ['step', 'elapsed', 'time'].includes(x) || metricOfAxis(x) ? (x as Axis) : undefined,
    smoothing: Math.min(0.99, Math.max(0, Number(router.query('smoothing')) || 0)),
    log: router.query('y') === 'log',
    group: router.query('group'),
    search: router.query('metric'),
  }
}
