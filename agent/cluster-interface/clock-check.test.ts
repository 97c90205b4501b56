import { expect, it } from 'vitest'
import type { Usage } from '../../contract/index.ts'
import { mayExpire } from './clock-check.ts'
import type { NodeLiveness, Peers } from './cluster.ts'

const now = Date.UTC(2027, 0, 10)

/** A number is how many minutes the node is behind the leader. */
function nodeWith(clock: number | 'starting' | 'off'): NodeLiveness {
  const behindMs = typeof clock === 'number' ? clock * 60_000 : 86_400_000
  const usage = clock === 'starting' ? null : ({ at: new Date(now - behindMs).toISOString() } as Usage)
  return { liveness: clock === 'off' ? 'unreachable' : 'ready', silent_ms: 0, usage }
}

it.each([
  ['it is alone', [], true],
  ['the others are less than an hour behind', [59, 59], true],
  ['the others are over an hour behind', [61, 61], false],
  ['one other node agrees, and one is behind', [0, 5000], true],
  ['the others are ahead', [-5000, -5000], true],
  ['the only other reachable node is behind', [5000, 'off'], false],
  ['the others are off', ['off'], true],
  ['the others have not reported their time', ['starting', 'starting'], false],
] as const)('decides whether a leader may expire data if %s', (_, others, expected) => {
  const table = new Map([0, ...others].map((clock, at) => [`node-${at}`, nodeWith(clock)]))
  const peers: Pick<Peers, 'liveness'> = { liveness: () => table }
  expect(mayExpire({ self: { node: 'node-0', member: 1 }, peers: peers as Peers }, now)).toBe(expected)
})
