import { expect, test } from 'vitest'
import type { UsageRow } from '../../../contract/cluster/queues.ts'
import { daysOf, keyOf, monthsUntil, partOf } from './usage.ts'

const row = (more: Partial<UsageRow>) =>
  ({ day: null, user: null, team: null, workload: null, ...more }) as UsageRow

test('keeps separate usage rows for workloads of different users with the same name', () => {
  const first = row({ user: 'ana', workload: 'unet' })
  const second = row({ user: 'ana', workload: 'bert' })
  const third = row({ user: 'ben', workload: 'unet' })
  expect([first, second, third].map((one) => partOf(one, 'workload'))).toEqual(['unet', 'bert', 'unet'])
  expect(new Set([first, second, third].map(keyOf)).size).toBe(3)
  expect(partOf(row({}), 'team')).toBe('no team')
  expect(partOf(row({}), 'workload')).toBe('Older workloads')
})

test('selects all days of a month for a usage report, up to today', () => {
  const now = Date.parse('2026-03-17T23:30:00Z')
  expect(monthsUntil(now).slice(0, 4)).toEqual(['2026-03', '2026-02', '2026-01', '2025-12'])
  expect(daysOf('2026-03', now)).toEqual({ from: '2026-03-01', to: '2026-03-17' })
  expect(daysOf('2024-02', now)).toEqual({ from: '2024-02-01', to: '2024-02-29' })
})
