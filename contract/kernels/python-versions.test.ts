import { expect, test } from 'vitest'
import { allowedMinors, releaseKey } from './python-versions.ts'

// The expected values are those of Python's `packaging`.
test.each([
  ['2.9', '2.9.0+cpu', true],
  ['1.0rc1', 'v0!1.00.PREVIEW_1', true],
  ['1.0.post1', '1.0-1', true],
  ['1.0.post0', '1.0', false],
  ['1.0.dev0', '1.0', false],
  ['1!1.0', '1.0', false],
  ['1.10', '1.1', false],
])('versions %s and %s are the same release: %s', (a, b, isSame) => {
  expect(releaseKey(a) === releaseKey(b)).toBe(isSame)
})

test.each([
  ['>3.10.2, <3.10.5', [10]],
  ['>=2.7, !=3.9.*', [10, 11]],
  ['==3.10', [10]],
  ['<3', []],
])('the specifier %s allows the minor versions %j', (specifier, minors) => {
  expect(allowedMinors(specifier, [9, 10, 11])).toEqual(minors)
})

test.each([
  ['>=3.10.*, <3.11.*', [10]],
  [`<1${'0'.repeat(30)}`, [9, 10, 11]],
])('the unusual specifier %s allows the minor versions %j', (specifier, minors) => {
  expect(allowedMinors(specifier, [9, 10, 11])).toEqual(minors)
})
