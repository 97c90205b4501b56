import { Map as ImmutableMap } from 'immutable'
import { expect, it } from 'vitest'
import { derived } from './derived.ts'

it('keeps values cached from cluster state separate for each table version and each cache', () => {
  const sizes = derived<object, number>()
  const sums = derived<object, number>()
  const table = ImmutableMap({ a: 5 })
  sizes.set(table, 0)
  sizes.set(table, 1)
  expect([sizes.get(table), sizes.get(table.set('a', 6)), sums.get(table)]).toEqual([1, undefined, undefined])
})

it('omits cached values when a cluster state record is copied or serialized', () => {
  const known = derived<object, string>()
  const row = Object.freeze({ id: 'a' })
  known.set(row, 'made')
  expect(known.get(row)).toBe('made')
  expect(JSON.stringify(row)).toBe('{"id":"a"}')
  expect(known.get({ ...row })).toBeUndefined()
})
