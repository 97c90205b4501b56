import { expect, it } from 'vitest'
import { pythonCandidates } from './python-choice.ts'

it.each([
  ['>=3.10', undefined, '3.12 3.11 3.10'],
  ['>=3.9', '2023-11-01T23:59:59Z', '3.11 3.10 3.9 3.12'],
  ['', '2020-06-01T23:59:59Z', '3.7 3.6 3.8'],
  ['>=3.10', '2019-01-01T23:59:59Z', '3.10'],
])('orders the Pythons for "%s" as of %s', (range, asOf, expected) => {
  expect(pythonCandidates('3.12', range, asOf).join(' ')).toBe(expected)
})
