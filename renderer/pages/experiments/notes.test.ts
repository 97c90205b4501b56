import { expect, test } from 'vitest'
import { patchOf, tagLines, tagsFrom } from './notes.ts'

test('converts tags to and from KEY=VALUE lines', () => {
  const tags = { lr: '1e-3', 'best run': 'yes = this', empty: '' }
  expect(tagsFrom(tagLines(tags))).toEqual({ tags })
  expect(tagsFrom(' a = b \n\n')).toEqual({ tags: { a: 'b' } })
})

test('accepts experiment tags without a value', () => {
  expect(tagsFrom('best, good\nlr=1,2')).toEqual({ tags: { best: '', good: '', lr: '1,2' } })
  expect(tagLines({ best: '', lr: '1' })).toBe('best\nlr=1')
})

test.each([['=1'], ['a=1\na=2'], ['a\na']])('rejects the experiment tags %j', (text) =>
  expect(tagsFrom(text)).toHaveProperty('error'),
)

test("editing an experiment's description and tags sends only the changes", () => {
  const before = { description: 'old', tags: { a: '1', b: '2', c: '3' } }
  expect(patchOf(before, { description: 'old', tags: { a: '1', b: '9', d: '4' } })).toEqual({
    tags: { b: '9', d: '4', c: null },
  })
  expect(patchOf(before, { description: '', tags: before.tags })).toEqual({ description: '' })
  expect(patchOf(before, before)).toEqual({})
})
