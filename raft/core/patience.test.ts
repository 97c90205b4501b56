import { expect, test } from 'vitest'
import { One } from '../testing/one.ts'
import { Rng } from '../testing/rng.ts'
import type { Message } from './types.ts'

const electionTicks = 6

/** The part of the time in which a majority followed a leader, when each message takes so many ticks. */
function led({ members, delay, seed }: { members: number; delay: readonly [number, number]; seed: number }) {
  const random = new Rng(seed)
  const voters = Array.from({ length: members }, (_, i) => i + 1)
  const nodes = voters.map((id) => {
    const own = new Rng(seed, id)
    return new One({ id, conf: { voters }, config: { electionTicks }, rng: () => own.float() })
  })
  const wires = new Map<string, { readonly at: number; readonly message: Message }[]>()
  const send = (now: number, messages: readonly Message[]) => {
    for (const message of messages) {
      const name = `${message.from}-${message.to}`
      const wire = wires.get(name) ?? []
      wires.set(name, wire)
      wire.push({ at: Math.max(wire.at(-1)?.at ?? 0, now + random.between(...delay)), message })
    }
  }
  const ticks = 2000
  let count = 0
  for (let now = 0; now < ticks; now++) {
    for (const wire of wires.values())
      while (wire[0] && wire[0].at <= now) {
        const { message } = wire.shift()!
        const one = nodes[message.to - 1]!
        one.node.step(message)
        send(now, one.drain())
      }
    for (const one of nodes) send(now, one.tick())
    const leader = nodes.find(({ node }) => node.role === 'leader')?.node.id
    if (leader && nodes.filter(({ node }) => node.leader === leader).length * 2 > members) count++
  }
  return count / ticks
}

test.for([
  { members: 3, delay: [0, 1], least: 0.99 },
  { members: 3, delay: [4, 6], least: 0.9 },
  { members: 5, delay: [4, 6], least: 0.9 },
  { members: 3, delay: [10, 15], least: 0.6 },
  { members: 5, delay: [10, 15], least: 0.6 },
] as const)(
  'somebody leads $members members when a message takes $delay.0 to $delay.1 ticks and a timeout is 6',
  ({ members, delay, least }) => {
    for (let seed = 1; seed <= 10; seed++)
      expect(led({ members, delay, seed }), `seed ${seed}`).toBeGreaterThan(least)
  },
)

test('a leader that was given up and is alive is waited for longer; one that handed over is not missed', () => {
  const silence = (before: (one: One) => void) => {
    const one = new One({ config: { electionTicks } })
    before(one)
    one.step({ type: 'heartbeat', from: 2, term: 9 })
    let ticks = 0
    for (; one.node.role === 'follower'; ticks++) one.tick()
    return ticks
  }
  const late = (one: One) => one.step({ type: 'heartbeat', from: 3, term: 7 })
  const elected = { from: 2, term: 8, lastIndex: 9, lastTerm: 7 }
  expect(silence(() => undefined)).toBe(electionTicks)
  expect(
    silence((one) => {
      late(one)
      one.tick(electionTicks)
      one.step({ type: 'vote', ...elected })
      late(one)
      late(one)
    }),
  ).toBe(2 * electionTicks)
  expect(
    silence((one) => {
      late(one)
      one.step({ type: 'vote', transfer: true, ...elected })
      late(one)
    }),
  ).toBe(electionTicks)
})

test('who was patient is hasty again after a calm time; one that was cut off for long makes nobody patient', () => {
  const timeout = (one: One) => {
    let ticks = 0
    for (; one.node.role === 'follower'; ticks++) one.tick()
    return ticks
  }
  const followed = (one: One, ticks: number) => {
    for (let at = 0; at < ticks; at++) {
      one.step({ type: 'heartbeat', from: 2, term: 9 })
      one.tick()
    }
  }
  const one = new One({ config: { electionTicks } })
  followed(one, 1)
  one.step({ type: 'heartbeat', from: 3, term: 7 })
  followed(one, 400 * electionTicks)
  expect(timeout(one)).toBe(2 * electionTicks - 1)

  const calm = new One({ config: { electionTicks } })
  followed(calm, 1)
  calm.step({ type: 'heartbeat', from: 3, term: 7 })
  followed(calm, 501 * electionTicks)
  expect(timeout(calm)).toBe(electionTicks - 1)

  const cut = new One({ config: { electionTicks } })
  followed(cut, 3 * electionTicks)
  cut.step({ type: 'heartbeat', from: 3, term: 7 })
  followed(cut, 1)
  expect(timeout(cut)).toBe(electionTicks - 1)
})
