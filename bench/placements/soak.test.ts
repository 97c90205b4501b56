import { expect, test } from 'vitest'
import { growthOf } from './soak.ts'

/** Returns an hour of samples in which the log is compacted every 14 minutes. `otherMiB` excludes the log. */
const hour = (otherMiB: (minute: number) => number) =>
  Array.from({ length: 60 }, (_, at) => {
    const entries = 2000 + 1200 * ((at + 10) % 14)
    return { hour: at / 60, each: otherMiB(at) + entries / 2000, entries }
  })

test('a soak test does not count the Raft log as memory growth', () => {
  expect(growthOf(hour(() => 100))).toBeCloseTo(0)
  expect(growthOf(hour((minute) => Math.min(120, 60 + 4 * minute)))).toBeCloseTo(0)
  expect(growthOf(hour((minute) => 100 + minute / 2))).toBeCloseTo(30)
})

test('a soak test tolerates a single outlier when it measures memory growth', () => {
  expect(growthOf(hour((minute) => (minute === 20 ? 70 : 100)))).toBeLessThan(5)
  expect(growthOf(hour((minute) => (minute === 50 ? 100 : 100 + minute / 2)))).toBeGreaterThan(25)
})

test('a soak test detects memory growth that starts late in the run', () => {
  expect(growthOf(hour((minute) => (minute < 50 ? 100 : 140)))).toBeGreaterThan(10)
  expect(growthOf(hour((minute) => 100 + Math.max(0, minute - 45)))).toBeGreaterThan(10)
})

test('a soak test measures memory growth over its last third if the Raft log was never compacted', () => {
  const samples = Array.from({ length: 9 }, (_, at) => ({
    hour: at / 60,
    each: at < 6 ? 50 : 100 + at,
    entries: at,
  }))
  expect(growthOf(samples)).toBeCloseTo(60)
})
