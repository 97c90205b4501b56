import { expect, it } from 'vitest'
import { retryDelay } from './retry-delay.ts'

it.each([
  [{ first: 100, longest: 500 }, [100, 200, 400, 500]],
  [{ first: 1, factor: 4 }, [1, 4, 16, 64]],
])('computes the retry delays for %o as %o', (delays, expected) => {
  expect([0, 1, 2, 3].map((retries) => retryDelay(retries, delays))).toEqual(expected)
})

it('a retry delay of zero stays zero after any number of retries', () => {
  expect(retryDelay(5000, { first: 0, longest: 600 })).toBe(0)
})
