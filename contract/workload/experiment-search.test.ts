import { expect, test } from 'vitest'
import { experimentSearch, tagsOf } from './experiment-search.ts'

const experiment = {
  id: 'exp-1',
  name: 'resnet',
  owner: 'ana',
  spec: { tags: ['nightly'] },
  tags: { lr: '0.1' },
}

test('its tags are those it was submitted with and those set since', () => {
  expect(tagsOf(experiment)).toEqual(['nightly', 'lr=0.1'])
  expect(tagsOf({ spec: experiment.spec })).toEqual(['nightly'])
})

test.each([
  ['', true],
  ['ANA lr=0.1', true],
  ['nightly', true],
  ['nightly bert', false],
])('%j finds it: %s', (text, found) => expect(experimentSearch(text)(experiment)).toBe(found))
