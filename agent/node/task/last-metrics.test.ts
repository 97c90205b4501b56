import { expect, test } from 'vitest'
import { DoubleStreams } from '../testing/store.ts'
import { lastMetrics } from './last-metrics.ts'

test('the last value of each metric is told, without what the host measured', async () => {
  const streams = new DoubleStreams()
  const key = { task: 't', attempt: 1, kind: 'metrics' } as const
  const point = (k: string, v: number | string, n = 0) => ({ k, v, n, t: '2026-01-31T12:00:00.000Z' })
  expect(await lastMetrics(key, streams)).toBeUndefined()
  await streams.append(key, [
    point('loss', 3),
    point('system/cpu_cores', 1),
    point('loss', 2, 1),
    point('acc', 'NaN'),
    point('loss', 'Infinity', 2),
  ])
  expect(await lastMetrics(key, streams)).toEqual({ loss: 2 })
  await streams.append(
    key,
    Array.from({ length: 20 }, (_, at) => point(`m${at}`, at)),
  )
  expect(Object.keys((await lastMetrics(key, streams)) ?? {})).toHaveLength(12)
})
