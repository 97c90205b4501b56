import { describe, expect, test } from 'vitest'
import { align, type Curve, thin, valueAt, withRoom, withValidTimes } from './chart-data.ts'

const wave: Curve['points'] = Array.from({ length: 10_000 }, (_, x) => [
  x,
  x === 5432 ? 99 : Math.sin(x / 50),
])

describe('downsampling', () => {
  test('downsampling a chart curve preserves its first point, last point and peaks', () => {
    const thinned = thin(wave, 500)
    expect(thinned.length).toBeLessThanOrEqual(500)
    expect(thinned.length).toBeGreaterThan(250)
    expect(thinned[0]).toEqual(wave[0])
    expect(thinned.at(-1)).toEqual(wave.at(-1))
    expect(thinned).toContainEqual([5432, 99])
    expect(thinned.map(([x]) => x)).toEqual(thinned.map(([x]) => x).toSorted((a, b) => a - b))
  })

  test('does not downsample a chart curve with few points', () => {
    expect(thin(wave.slice(0, 20), 20)).toEqual(wave.slice(0, 20))
  })

  test('downsamples a chart curve with null values', () => {
    const holes: Curve['points'] = wave.map(([x], at) => [x, at % 3 ? null : at])
    expect(thin(holes, 100).length).toBeLessThanOrEqual(100)
  })
})

test('a chart with several curves shows gaps for NaN values, but not for missing steps', () => {
  const curves: Curve[] = [
    {
      label: 'a',
      points: [
        [1, 10],
        [2, null],
        [4, 40],
      ],
    },
    { label: 'b', points: [[2, 20]] },
  ]
  expect(align(curves)).toEqual([
    [1, 2, 4],
    [10, null, 40],
    [undefined, 20, undefined],
  ])
  expect(valueAt(curves[0]!, 3)).toBeNull()
  expect(valueAt(curves[0]!, undefined)).toBe(40)
})

test('widens a chart axis for nearly equal values, and drops invalid timestamps', () => {
  const [low, high] = withRoom(null, 1, 1 + Number.EPSILON)
  expect(low + (high - low) / 100).toBeGreaterThan(low)
  expect(
    withValidTimes([
      [1.8e9, 1],
      [9e12, 2],
    ]),
  ).toEqual([[1.8e9, 1]])
})
