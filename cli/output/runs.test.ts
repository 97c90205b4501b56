import { expect, it } from 'vitest'
import type { Run } from '../../contract/tracking/run.ts'
import { runTable } from './runs.ts'

it('tells a parameter from a metric with the same key, and leaves out system metrics', () => {
  const summary = { last: 0.05, min: 0.05, max: 0.05, step: 0, time: 0, count: 1 }
  const common = { id: 'a', name: 'b', project: 'c', status: 'FINISHED', tags: {} }
  const runs = ['0.1', '0.2'].map((lr) => ({
    ...common,
    params: { lr },
    metrics: { lr: summary, 'system/cpu': summary },
  }))
  const cells = runTable(runs as unknown as Run[])
    .trim()
    .split('\n')
    .map((line) => line.split(/ +/).slice(4))
  expect(cells).toEqual([
    ['params.lr', 'lr'],
    ['0.1', '0.05'],
    ['0.2', '0.05'],
  ])
})
