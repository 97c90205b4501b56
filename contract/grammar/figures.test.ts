import { expect, test } from 'vitest'
import { roundingFor } from './figures.ts'

const together = (...values: number[]) => values.map(roundingFor(values, 4))

test('shows whole numbers exactly, and no fraction as a whole number', () => {
  const values = [123_461, -12_357, 12_345_678_901, 0.99996, 1234.567, 123_461.5, 0.1 + 0.2, 0, NaN]
  expect(values.map(roundingFor([], 4)).join(' ')).toBe(
    '123461 -12357 12345678901 0.99996 1234.6 123461.5 0.3 0 NaN',
  )
})

test('gives values that stand side by side enough digits to differ', () => {
  expect(together(0.912341, 0.912344, 0.5)).toEqual(['0.912341', '0.912344', '0.5'])
  expect(together(0.912341, 0.912341, 0.81)).toEqual(['0.9123', '0.9123', '0.81'])
  expect(together(1.00001e-7, 1.00002e-7, 3e30)).toEqual(['1.00001e-7', '1.00002e-7', '3e+30'])
})
