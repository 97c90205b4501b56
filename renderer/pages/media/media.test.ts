import { describe, expect, test } from 'vitest'
import { extentOf, histogramsOf, medianOf, rowCount, rowsOf, spansOf } from './heat-map.ts'
import { parseTable, sortRows } from './table-data.ts'

const histogram = (edges: number[], counts: number[], step = 0) =>
  histogramsOf([{ key: 'w', step, time: 0, media: { type: 'histogram', edges, counts } }])[0]!

describe('heat maps', () => {
  test('shades bins of different widths by their density, and ignores empty bins at the ends', () => {
    const uneven = histogram([-100, 0, 3, 4], [0, 6, 6])
    const { values } = extentOf([uneven])
    expect(values).toEqual([0, 4])
    const rows = rowsOf(uneven, values)
    expect(rows[1]).toBeCloseTo(1)
    expect(rows[rowCount - 2]).toBeCloseTo(1 / 3)
    expect(medianOf(uneven)).toBe(3)
  })

  test('draws a constant tensor as a line, and an empty histogram as nothing', () => {
    const constant = histogram([5, 5], [9])
    const empty = histogram([0, 1], [0])
    expect(rowsOf(constant, extentOf([constant]).values).filter(Boolean)).toEqual([1])
    expect(rowsOf(empty, extentOf([empty]).values)).toEqual(Array(rowCount).fill(0))
  })

  test('places the histograms of a shorter run by their steps', () => {
    const histograms = [0, 10, 50].map((step) => histogram([0, 1], [1], step))
    expect(spansOf(histograms, [0, 100]).flat()).toEqual([0, 5, 5, 30, 30, 51])
  })
})

describe('logged tables', () => {
  test("reads Python's NaN, short rows, nested values and files", () => {
    const text = String.raw`{"columns": ["a", 1], "data": [[NaN, "NaN \" Infinity"], [[1]], [{"path": "a.png"}, true]]}`
    expect(parseTable(text)).toEqual({
      columns: ['a', '1'],
      rows: [
        ['NaN', 'NaN " Infinity'],
        ['[1]', null],
        [{ path: 'a.png' }, 'true'],
      ],
      partial: false,
    })
    expect(() => parseTable('{"rows": []}')).toThrow(TypeError)
  })

  test('sorts numbers by value, and puts missing values last in both directions', () => {
    const rows = [[null], [10], ['b'], ['NaN'], ['-Infinity'], [9], ['a']]
    const order = (descending: boolean) => sortRows(rows, { key: '0', descending }).flat()
    expect(order(false)).toEqual(['-Infinity', 9, 10, 'a', 'b', null, 'NaN'])
    expect(order(true)).toEqual([10, 9, '-Infinity', 'b', 'a', null, 'NaN'])
  })
})
