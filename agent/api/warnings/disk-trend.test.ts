import { expect, it } from 'vitest'
import { forecastDisk } from './disk-trend.ts'

/** Follows a disk for 30 days or until it is full. `level` gives its available GiB at each hour. */
function follow(level: (hour: number) => number) {
  const values: number[] = []
  const raised: number[] = []
  const cleared: number[] = []
  for (let hour = 0; hour < 720 && level(hour) > 0; hour++) {
    values.push(level(hour))
    const isWarned = raised.length > cleared.length
    if (isWarned !== !!forecastDisk(values, isWarned)) (isWarned ? cleared : raised).push(hour)
  }
  return { raised, cleared, daysAhead: raised.map((hour) => (values.length - hour) / 24) }
}
const ramp = (hour: number, from: number, hours: number) => Math.min(1, Math.max(0, hour - from) / hours)
const workdays = (hour: number) => 5 * Math.floor(hour / 168) + Math.min(5, Math.floor((hour % 168) / 24))

it.for<[string, (hour: number) => number]>([
  ['slow growth', (hour) => 1000 - hour],
  ['a download of 12 hours', (hour) => 5000 - hour / 10 - 2900 * ramp(hour, 300, 12)],
  ['a short download that only just fits', (hour) => 5000 - hour / 10 - 4700 * ramp(hour, 300, 2)],
  ['a download on a new node', (hour) => 5000 - 2700 * ramp(hour, 3, 10)],
  ['rotating checkpoints', (hour) => 1500 - 120 * (hour % 5)],
  ['a nightly cleanup', (hour) => 1300 - 40 * (hour % 24) - hour / 100],
  // https://github.com/netdata/netdata/issues/9802
  ['a large temporary file every night', (hour) => 100 - hour / 100 - (hour % 24 === 3 ? 90 : 0)],
  ['a scratch file that is deleted again', (hour) => 2000 - hour - (hour === 300 ? 1690 : 0)],
])('does not warn of %s', ([, level]) => {
  expect(follow(level).raised).toEqual([])
})

it.for<[string, number, (hour: number) => number]>([
  ['steady growth', 6.9, (hour) => 2000 - 4 * hour],
  ['growth below rotating checkpoints', 6, (hour) => 2400 - 4 * hour - 120 * (hour % 5)],
  ['growth below a nightly cleanup', 6, (hour) => 3000 - 4 * hour - 40 * (hour % 24)],
  ['growth on workdays', 5, (hour) => 1800 - 100 * workdays(hour)],
  ['a job that retains all checkpoints', 2, (hour) => 2400 - 120 * Math.floor(Math.max(0, hour - 300) / 4)],
])('warns once of %s, at least %d days ahead', ([, days, level]) => {
  const { daysAhead, cleared } = follow(level)
  expect(cleared).toEqual([])
  expect(daysAhead[0]).toBeGreaterThanOrEqual(days)
  expect(daysAhead[0]).toBeLessThan(11)
})

it('clears a warning as soon as space is freed, and within four days after growth ends', () => {
  expect(follow((hour) => 1000 - 4 * hour + (hour < 200 ? 0 : 3000)).cleared).toEqual([200])
  expect(follow((hour) => 1000 - 4 * Math.min(hour, 200)).cleared[0]).toBeLessThanOrEqual(200 + 4 * 24)
})

it.for<[string, number, (hour: number) => number]>([
  ['in 20 hours', 8, (hour) => 2400 - 2400 * ramp(hour, 300, 20)],
  ['in 6 hours', 3, (hour) => 2400 - 2400 * ramp(hour, 300, 6)],
  ['on its first day', 8, (hour) => 2400 - 2400 * ramp(hour, 2, 12)],
  ['with a checkpoint every 3 hours', 6, (hour) => 960 - 120 * Math.floor(Math.max(0, hour - 300) / 3)],
])('warns once of a disk that fills %s, %d hours ahead', ([, hours, level]) => {
  expect(follow(level)).toMatchObject({ daysAhead: [hours / 24], cleared: [] })
})

it.for<[number, (hour: number) => number]>([
  [5, (hour) => 600 - 120 * (hour % 5)],
  [24, (hour) => 1000 - 40 * (hour % 24) - hour / 100],
  [168, (hour) => 1000 - 5 * (hour % 168)],
])('learns that a nearly full disk is cleaned every %d hours', ([hours, level]) => {
  expect(follow(level).raised.filter((hour) => hour > 2 * hours)).toEqual([])
})
