import { expect, it } from 'vitest'
import { pointer } from './problem.ts'

it('a pointer escapes the keys as RFC 6901 says', () => {
  expect(pointer(['env', 'a/b~c', 0])).toBe('/env/a~1b~0c/0')
})

it('a pointer cuts a key at 1,000 characters', () => {
  expect(pointer(['env', '/'.repeat(1_000_000)])).toBe(`/env/${'~1'.repeat(1000)}`)
})
