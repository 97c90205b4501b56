import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { byStep, byTime, type Point } from '../points.ts'
import { Connection } from './connection.ts'
import { sampleJoined } from './joined-series.ts'
import { appendPoints, pageOfPoints, sample, seriesOf, type SeriesRow, type Window } from './series.ts'

function stored(batches: readonly Point[][]) {
  const db = new Connection(':memory:')
  db.run('INSERT INTO runs (n) VALUES (1)')
  for (const batch of batches) appendPoints(db, 1, 'loss', [...batch])
  return { db, series: seriesOf(db, 1, 'loss') as SeriesRow }
}

it('deduplicates and paginates metric points that arrive in any order', async () => {
  const value = fc.oneof(fc.integer({ min: -3, max: 3 }), fc.constantFrom(NaN, Infinity, -Infinity))
  const point = fc.tuple(fc.integer({ min: -5, max: 20 }), value, fc.nat(6))
  const batch = fc.array(point, { minLength: 1, maxLength: 200, size: 'max' })
  await fc.assert(
    fc.property(fc.array(batch, { minLength: 1 }), fc.integer({ min: 7, max: 300 }), (batches, limit) => {
      const { db, series } = stored([...batches, ...batches])
      const distinct = [...new Map(batches.flat().map((one) => [String(one), one])).values()]
      const read: Point[] = []
      for (let page; (page = pageOfPoints(db, series, limit, read.at(-1))).length;) read.push(...page)
      expect(read).toEqual(distinct.sort(byTime))
      expect([series.step, series.last ?? NaN, series.time]).toEqual(distinct.sort(byStep).at(-1))
      expect(series.count).toBe(distinct.length)
    }),
    { numRuns: 30 },
  )
})

it('preserves the first and last points, spikes and NaN when downsampling a metric', () => {
  const special = new Map([
    [12_345, 99],
    [54_321, -99],
    [77_777, NaN],
  ])
  const pointAt = (step: number): Point => [step, special.get(step) ?? Math.sin(step), 5000 + step * 10]
  const { db, series } = stored(
    Array.from({ length: 500 }, (_, batch) =>
      Array.from({ length: 200 }, (_, at) => pointAt(batch * 200 + at)),
    ),
  )
  const points = sample(db, series, { x: 'step', max_points: 100 })
  expect(points.length).toBeLessThanOrEqual(100)
  expect(points).toEqual(expect.arrayContaining([0, ...special.keys(), 99_999].map(pointAt)))
  expect(sample(db, series, { x: 'elapsed', from: 1990, to: 2010, max_points: 100 })).toEqual(
    [199, 200, 201].map(pointAt),
  )
  expect(series).toMatchObject({ min: -99, max: 99 })
})

function joined(y: Point[], x: Point[], window: Partial<Window> = {}) {
  const { db, series } = stored([y])
  for (let at = 0; at < x.length; at += 200) appendPoints(db, 1, 'x', x.slice(at, at + 200))
  return sampleJoined(db, series, seriesOf(db, 1, 'x') as SeriesRow, {
    x: 'step',
    max_points: 100,
    ...window,
  })
}

it('joins two metrics at the steps where the x axis is finite, by the nearest time within a step', () => {
  const y: Point[] = [
    [0, 1, 0],
    [1, NaN, 0],
    [2, 3, 0],
    [3, 4, 11],
    [3, 5, 19],
    [9, 6, 0],
  ]
  const x: Point[] = [
    [3, 8, 20],
    [3, 7, 10],
    [3, 9, 30],
    [1, 2, 0],
    [2, NaN, 0],
    [4, 0, 0],
  ]
  expect(joined(y, x)).toEqual([
    [1, NaN, 0, 2],
    [3, 4, 11, 7],
    [3, 5, 19, 8],
  ])
  expect(joined(y, x, { from: 3, to: 7 })).toEqual([[3, 4, 11, 7]])
})

it('downsamples joined metrics without losing spikes, NaN, turns of the x axis or a rarely logged x', () => {
  const over = (value: (step: number) => number) =>
    Array.from({ length: 50_000 }, (_, step): Point => [step, value(step), step])
  const y = over((step) => (step === 12_345 ? 99 : step === 23_456 ? NaN : Math.sin(step)))
  const x = over((step) => Math.abs(step - 33_333))
  const points = joined(y, x.toReversed())
  expect(points.length).toBeLessThanOrEqual(100)
  expect(points.map(([step]) => step)).toEqual(expect.arrayContaining([0, 12_345, 23_456, 33_333, 49_999]))
  expect(points).toEqual(points.map(([step]) => [...(y[step] ?? []), x[step]?.[1]]))
  expect(
    joined(
      y,
      x.filter(([step]) => step % 1000 === 7),
    ),
  ).toHaveLength(50)
})
