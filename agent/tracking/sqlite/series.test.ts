import fc from 'fast-check'
import { expect, it } from 'vitest'
import { byStep, byTime, type Point } from '../points.ts'
import { Connection } from './connection.ts'
import { appendPoints, pageOfPoints, sample, seriesOf, type SeriesRow } from './series.ts'

function stored(batches: readonly Point[][]) {
  const db = new Connection(':memory:')
  db.run('INSERT INTO runs (n) VALUES (1)')
  for (const batch of batches) appendPoints(db, 1, 'loss', [...batch])
  return { db, series: seriesOf(db, 1, 'loss') as SeriesRow }
}

it('deduplicates and paginates metric points that arrive in any order', () => {
  const value = fc.oneof(fc.integer({ min: -3, max: 3 }), fc.constantFrom(NaN, Infinity, -Infinity))
  const point = fc.tuple(fc.integer({ min: -5, max: 20 }), value, fc.nat(6))
  const batch = fc.array(point, { minLength: 1, maxLength: 200, size: 'max' })
  fc.assert(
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
