import { expect, test } from 'vitest'
import { growthOf } from './soak.ts'

/** An hour whose log is cut every 14 minutes; `held`: MiB beside what the log takes. */
const hour = (held: (minute: number) => number) =>
  Array.from({ length: 60 }, (_, at) => {
    const entries = 2000 + 1200 * ((at + 10) % 14)
    return { hour: at / 60, each: held(at) + entries / 2000, entries }
  })

test('what the log takes until it is cut is no growth, and hides none', () => {
  expect(growthOf(hour(() => 100))).toBeCloseTo(0)
  expect(growthOf(hour((minute) => Math.min(120, 60 + 4 * minute)))).toBeCloseTo(0)
  expect(growthOf(hour((minute) => 100 + minute / 2))).toBeCloseTo(30)
})

test('one sample that is off decides nothing', () => {
  expect(growthOf(hour((minute) => (minute === 20 ? 70 : 100)))).toBeLessThan(5)
  expect(growthOf(hour((minute) => (minute === 50 ? 100 : 100 + minute / 2)))).toBeGreaterThan(25)
})

test('growth that begins late counts', () => {
  expect(growthOf(hour((minute) => (minute < 50 ? 100 : 140)))).toBeGreaterThan(10)
  expect(growthOf(hour((minute) => 100 + Math.max(0, minute - 45)))).toBeGreaterThan(10)
})

test('where the log is not cut, the last third is looked at', () => {
  const samples = Array.from({ length: 9 }, (_, at) => ({
    hour: at / 60,
    each: at < 6 ? 50 : 100 + at,
    entries: at,
  }))
  expect(growthOf(samples)).toBeCloseTo(60)
})
