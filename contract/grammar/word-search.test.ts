import { expect, it } from 'vitest'
import { eventSearch } from './word-search.ts'

const event = {
  code: 'node.cordoned',
  subject: { kind: 'node', id: 'node-2' },
  message: 'gpu-2 takes nothing new, says ana: fans',
  reason: null,
  actor: 'user:ana',
} as const

it.each([
  ['', true],
  ['  ', true],
  ['gpu-2', true],
  ['FANS gpu-2', true],
  ['node.cordoned', true],
  ['node-2 user:ana', true],
  ['gpu-2 drained', false],
])('checks whether a cluster event matches the search text %j: %s', (text, found) => {
  expect(eventSearch(text)(event)).toBe(found)
})
