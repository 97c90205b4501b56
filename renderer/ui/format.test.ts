import { describe, expect, test } from 'vitest'
import { ago, bytes, cores, count, duration, figure, localTime, percent, share, unknown } from './format.ts'
import { type Column, nextSort, sorted } from './table.ts'

const start = '2026-01-31T12:00:00.000Z'
const at = (seconds: number) => Date.parse(start) + seconds * 1000

describe('number and time formatting', () => {
  test('the console shows an unknown value as a dash, not as zero', () => {
    for (const text of [bytes(null), percent(undefined), cores(null), figure(null), duration(null, null, 0)])
      expect(text).toBe(unknown)
    expect([bytes(0), percent(0), figure(0)]).toEqual(['0 B', '0%', '0'])
    expect([share(1, 0), share(null, 4), share(6, 4)]).toEqual([null, null, 1])
  })

  test('omits the year from a date in the current year', () => {
    expect(localTime('2026-06-15T12:00:00Z', at(0))).not.toContain('2026')
    expect(localTime('2027-06-15T12:00:00Z', at(0))).toContain('2027')
  })

  test('elapsed time runs until the end time, or until now if there is none, and is never negative', () => {
    expect(duration(start, null, at(75))).toBe('1m 15s')
    expect(duration(start, new Date(at(3900)).toISOString(), at(99_999))).toBe('1h 5m')
    expect(duration(start, null, at(-3))).toBe('0s')
  })

  test('shows how long ago something happened in the largest fitting time unit', () => {
    expect([2, 42, 130, 7300, 200_000].map((seconds) => ago(start, at(seconds)))).toEqual([
      'just now',
      '42s ago',
      '2m ago',
      '2h ago',
      '2d ago',
    ])
  })

  test('formats metrics with four significant digits, or in scientific notation', () => {
    expect([0.123456, 1234.567, 0.00001234, 12_345_678, -2, 'NaN'].map(figure)).toEqual([
      '0.1235',
      '1234.6',
      '1.234e-5',
      '12345678',
      '-2',
      'NaN',
    ])
    expect([cores(0.5), cores(12.34), count(1, 'task'), count(3, 'task')]).toEqual([
      '0.5',
      '12.3',
      '1 task',
      '3 tasks',
    ])
  })
})

describe('sorting a table', () => {
  const columns = [{ key: 'n', title: 'N', by: (row: number | null) => row }] as unknown as Column<
    number | null
  >[]

  test('a table puts unknown values last in both ascending and descending order', () => {
    expect(sorted([2, null, 1], columns, { key: 'n', descending: false })).toEqual([1, 2, null])
    expect(sorted([2, null, 1], columns, { key: 'n', descending: true })).toEqual([2, 1, null])
  })

  test('cycles a table column through ascending, descending and unsorted', () => {
    const up = nextSort(undefined, 'n')
    const down = nextSort(up, 'n')
    expect([up, down, nextSort(down, 'n')]).toEqual([
      { key: 'n', descending: false },
      { key: 'n', descending: true },
      undefined,
    ])
  })
})
