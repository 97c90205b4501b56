import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { CallAround } from './call-around.ts'

const nodes = Array.from({ length: 20 }, (_, at) => `node-${at + 1}`)
const voters = nodes.slice(0, 3)

/** Returns the nodes that `self` probes in each of `count` rounds. node-9 is down. */
async function rounds(self: string, count: number): Promise<{ calls: CallAround; probed: string[][] }> {
  const probed: string[][] = []
  const isThere = (node: string) => {
    probed.at(-1)?.push(node)
    return Promise.resolve(node !== 'node-9')
  }
  const calls = new CallAround({
    self,
    leader: () => null,
    nodes: () => nodes,
    voters: () => voters,
    isThere,
  })
  while (probed.length < count) {
    probed.push([])
    calls.ask()
    await setImmediate()
  }
  return { calls, probed }
}

test('a node without a leader pings all Raft voters and one learner at each interval', async () => {
  const { calls, probed } = await rounds('node-7', 16)
  for (const round of probed) expect(round).toEqual([...voters, expect.any(String)])
  expect(nodes.filter((node) => calls.answered(node) !== true)).toEqual(['node-7', 'node-9'])
  expect(calls.answered('node-9')).toBe(false)
  calls.forget()
  expect(calls.answered('node-9')).toBeUndefined()
})

test('without a leader, at most three nodes ping the same Raft learner at a time', async () => {
  const first = await Promise.all(nodes.map(async (self) => (await rounds(self, 1)).probed.flat()))
  for (const learner of nodes.slice(3))
    expect(first.filter((probed) => probed.includes(learner)).length).toBeLessThanOrEqual(3)
})
