import type { Router } from '../../app/router.svelte.ts'
import type { Axis } from './curves.ts'

/** Reads the settings that all charts of a page share from its URL. */
export function chartView(router: Pick<Router, 'query'>) {
  const axis: Axis = (['elapsed', 'time'] as const).find((one) => one === router.query('x')) ?? 'step'
  return {
    axis,
    smoothing: Math.min(0.99, Math.max(0, Number(router.query('smoothing')) || 0)),
    log: router.query('y') === 'log',
    group: router.query('group'),
    search: router.query('metric'),
  }
}
