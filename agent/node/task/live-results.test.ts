import { expect, test } from 'vitest'
import { LiveResults } from './live-results.ts'

const point = (k: string, v: number | 'NaN') => ({ k, v, n: 1, t: '2026-01-31T12:00:00Z' })

test('the newest value of each metric is told, of the newest attempt', () => {
  const live = new LiveResults()
  const of = (attempt: number) => live.within(1000, [['t', attempt]]).get('t')
  expect(of(1)).toBeUndefined()
  live.note('t', 1, [point('loss', 3), point('acc', 0.5), point('loss', 2), point('loss', 'NaN')])
  live.note('t', 1, [point('acc', 0.6), point('system/cpu', 4)])
  expect(of(1)).toEqual({ loss: 2, acc: 0.6 })
  // Until the next attempt tells something itself, there is nothing to tell of it.
  expect(of(2)).toBeUndefined()
  live.note('t', 2, [point('loss', 9)])
  expect(of(2)).toEqual({ loss: 9 })
})

test('of many metrics and many tasks only some are kept', () => {
  const live = new LiveResults()
  for (let at = 0; at < 30; at++) live.note('t', 1, [point(`m${at}`, at)])
  expect(Object.keys(live.within(1000, [['t', 1]]).get('t') ?? {})).toHaveLength(12)
  for (let at = 0; at < 500; at++) live.note(`t-${at}`, 1, [point('loss', at)])
  expect(
    live.within(1000, [
      ['t', 1],
      ['t-0', 1],
    ]),
  ).toEqual(new Map([['t-0', { loss: 0 }]]))
})

test('all nodes together never tell more than travels with a heartbeat', () => {
  const live = new LiveResults()
  const all = Array.from({ length: 400 }, (_, at) => [`t-${at}`, 1] as const)
  for (const [task] of all)
    for (let at = 0; at < 12; at++) live.note(task, 1, [point(`${at}${'损'.repeat(98)}`, Math.PI)])
  const told = live.within(10_000, all)
  expect(told.size).toBe(2)
  expect(Buffer.byteLength(JSON.stringify([...told.values()]))).toBeLessThan(10_000)
})
