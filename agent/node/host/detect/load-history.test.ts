import { expect, test } from 'vitest'
import type { Usage } from '../../../../contract/index.ts'
import { LoadHistory } from './load-history.ts'

const begin = Date.parse('2026-03-01T08:00:00Z')
const usage = (seconds: number, cpu_percent: number, gpus: readonly (number | null)[] = []): Usage => ({
  at: new Date(begin + seconds * 1000).toISOString(),
  cpu_percent,
  memory_used: 1,
  memory_total: 4,
  disk_free: 1,
  disk_total: 1,
  load1: 0,
  disk_low: false,
  gpus: gpus.map((utilization_percent) => ({
    uuid: 'g',
    utilization_percent,
    memory_used: null,
    temperature_c: null,
    power_w: null,
  })),
})

test("a node's load history averages per minute and skips GPUs with unknown utilization", () => {
  const history = new LoadHistory()
  expect(history.read('1h')).toEqual({ every_seconds: 60, points: [] })
  history.note(usage(0, 10, [100, 0, null]))
  history.note(usage(59, 30, [100, 100, null]))
  history.note(usage(60, 80))
  const at = begin / 1000
  expect(history.read('1h').points).toEqual([
    [at, 20, 25, 75],
    [at + 60, 80, 25, null],
  ])
  expect(history.read('7d')).toEqual({ every_seconds: 300, points: [[at, 40, 25, 75]] })
})

test('retains 1-minute load averages for a day and 5-minute averages for a week', () => {
  const history = new LoadHistory()
  for (let minute = 0; minute < 8 * 24 * 60; minute++) history.note(usage(minute * 60, 1))
  const lengths = (['1h', '24h', '7d'] as const).map((span) => history.read(span).points.length)
  expect(lengths).toEqual([60, 1440, 2016])
})
