import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { CallAround } from './call-around.ts'

const nodes = Array.from({ length: 20 }, (_, at) => `node-${at + 1}`)
const voters = nodes.slice(0, 3)

/** Whom a node asks in each of so many rounds; node-9 is down. */
async function rounds(self: string, count: number): Promise<{ calls: CallAround; asked: string[][] }> {
  const asked: string[][] = []
  const isThere = (node: string) => {
    asked.at(-1)?.push(node)
    return Promise.resolve(node !== 'node-9')
  }
  const calls = new CallAround({
    self,
    leader: () => null,
    nodes: () => nodes,
    voters: () => voters,
    isThere,
  })
  while (asked.length < count) {
    asked.push([])
    calls.ask()
    await setImmediate()
  }
  return { calls, asked }
}

test('a node without a leader asks the voters and one learner at a time, until it has asked everybody', async () => {
  const { calls, asked } = await rounds('node-7', 16)
  for (const round of asked) expect(round).toEqual([...voters, expect.any(String)])
  expect(nodes.filter((node) => calls.answered(node) !== true)).toEqual(['node-7', 'node-9'])
  expect(calls.answered('node-9')).toBe(false)
  calls.forget()
  expect(calls.answered('node-9')).toBeUndefined()
})

test('no learner is asked by many at once', async () => {
  const first = await Promise.all(nodes.map(async (self) => (await rounds(self, 1)).asked.flat()))
  for (const learner of nodes.slice(3))
    expect(first.filter((asked) => asked.includes(learner)).length).toBeLessThanOrEqual(3)
})
