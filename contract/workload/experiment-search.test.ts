import { expect, test } from 'vitest'
import { experimentSearch, tagsOf } from './experiment-search.ts'

const experiment = {
  id: 'exp-1',
  name: 'resnet',
  owner: 'ana',
  spec: { tags: ['nightly'] },
  tags: { lr: '0.1' },
}

test("combines an experiment's submitted tags with those added later", () => {
  expect(tagsOf(experiment)).toEqual(['nightly', 'lr=0.1'])
  expect(tagsOf({ spec: experiment.spec })).toEqual(['nightly'])
})

test.each([
  ['', true],
  ['ANA lr=0.1', true],
  ['nightly', true],
  ['nightly bert', false],
])('checks whether an experiment matches the search text %j: %s', (text, found) =>
  expect(experimentSearch(text)(experiment)).toBe(found),
)
