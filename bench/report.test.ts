import { expect, test } from 'vitest'
import { median, Meter } from './load/meter.ts'
import { row, table } from './report.ts'

test('the benchmark report shows both higher throughput and lower latency as a ratio above 1', () => {
  expect(row('writes', 'writes/s', [300, 100, 200], [100])).toEqual({
    name: 'writes',
    unit: 'writes/s',
    ours: 200,
    peer: 100,
    ratio: 2,
    n: 3,
  })
  expect(row('time', 'ms', [2], [3], true).ratio).toBe(1.5)
  expect(row('alone', 's', [1.23456], [])).toMatchObject({ ours: 1.235, peer: null, ratio: null })
})

test('prints one line per benchmark, with a dash for a missing measurement', () => {
  const lines = table([row('a', 'ms', [1], [2], true), row('b', 's', [3], [])]).split('\n')
  expect(lines).toHaveLength(3)
  expect(lines[1]).toMatch(/^a +ms +1 +2 +2\.00 +1$/)
  expect(lines[2]).toMatch(/^b +s +3 +– +– +1$/)
})

test('shows whether each benchmark goal was reached', () => {
  const rows = [
    row('pass of 9', 'ms', [3], []),
    row('starts', 'per second', [3], []),
    row('other', 's', [1], []),
  ]
  const lines = table(rows, 'peer', { pass: { most: 3 }, starts: { least: 4 } }).split('\n')
  expect(lines.slice(1).map((line) => line.split(/ {2,}/).slice(6).join(' ').trim())).toEqual([
    '≤ 3 reached',
    '≥ 4 MISSED',
    '–',
  ])
})

test('averages the two middle values for the median of an even count', () => {
  expect([median([5, 1, 3]), median([4, 1, 2, 3])]).toEqual([3, 2.5])
})

test('a benchmark counts only the requests that finish within the measurement window', () => {
  const m = new Meter()
  m.add(1)
  m.begin()
  for (const ms of [5, 1, 9]) m.add(ms)
  m.add(0, 'busy')
  m.end()
  m.add(7)
  expect(m.result()).toMatchObject({ count: 3, errors: 1, firstError: 'busy', p50: 5, max: 9 })
})
