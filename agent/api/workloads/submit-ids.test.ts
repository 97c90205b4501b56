import { expect, test } from 'vitest'
import { newId } from './submit.ts'

test('IDs are unique and have one length while the clock stands still', () => {
  const ids = Array.from({ length: 50_000 }, () => newId(0))
  expect(new Set(ids).size).toBe(ids.length)
  expect(ids.filter((id) => !/^exp-0-[0-9a-f]{6}$/.test(id))).toEqual([])
})
