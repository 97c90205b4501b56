import { expect, test } from 'vitest'
import { One } from '../testing/one.ts'
import { Rng } from '../testing/rng.ts'
import type { Message } from './types.ts'

const electionTicks = 6

/** Simulates TCP links: messages stay in order, and a partition delays them instead of dropping them. */
class Network {
  /** The member whose link is down, or 0. */
  cut = 0
  /** The range of ticks that a message takes. */
  delay: readonly [number, number] = [0, 1]
  readonly #members: One[]
  readonly #random: Rng
  readonly #wires = new Map<string, { readonly at: number; readonly message: Message }[]>()
  #now = 0

  constructor(members: number, seed: number) {
    this.#random = new Rng(seed)
    const voters = Array.from({ length: members }, (_, i) => i + 1)
    this.#members = voters.map((id) => {
      const own = new Rng(seed, id)
      return new One({ id, conf: { voters }, config: { electionTicks }, rng: () => own.float() })
    })
  }

  /** The connected leader that a majority follows. */
  get leader() {
    const nodes = this.#members.map(({ node }) => node)
    const hasMajority = (id: number) => nodes.filter(({ leader }) => leader === id).length * 2 > nodes.length
    return nodes.find(({ id, role }) => id !== this.cut && role === 'leader' && hasMajority(id))
  }

  /** Returns the fraction of the ticks with a leader. */
  run(ticks: number): number {
    let led = 0
    for (const end = this.#now + ticks; this.#now < end; this.#now++) {
      for (const wire of this.#wires.values())
        while (wire[0] && wire[0].at <= this.#now) {
          const { message } = wire[0]
          if (message.from === this.cut || message.to === this.cut) break
          wire.shift()
          this.#send(this.#members[message.to - 1]!.step(message))
        }
      for (const one of this.#members) this.#send(one.tick())
      if (this.leader) led++
    }
    return led / ticks
  }

  /** Partitions the leader until a new leader commits an entry. Returns the elapsed ticks. */
  failover(): number {
    const { id, commitIndex } = this.leader!
    this.cut = id
    let ticks = 0
    for (; ticks < 2000 && (this.leader?.commitIndex ?? 0) <= commitIndex; ticks++) this.run(1)
    this.cut = 0
    return ticks
  }

  #send(messages: readonly Message[]): void {
    for (const message of messages) {
      const name = `${message.from}-${message.to}`
      const wire = this.#wires.get(name) ?? []
      this.#wires.set(name, wire)
      wire.push({ at: this.#now + this.#random.between(...this.delay), message })
    }
  }
}

test.for([
  { members: 3, pause: 1 },
  { members: 3, pause: 30 },
  { members: 5, pause: 1 },
])(
  'Raft replaces a lost leader quickly ($members members, $pause timeout(s) between failures)',
  ({ members, pause }) => {
    for (let seed = 1; seed <= 5; seed++) {
      const network = new Network(members, seed)
      network.delay = [0, 0]
      network.run(100)
      const ticks = Array.from({ length: 31 }, () => {
        network.run(pause * electionTicks)
        return network.failover()
      })
      // Use the median, because a split vote costs another timeout.
      expect(ticks.toSorted((a, b) => a - b)[15], `seed ${seed}`).toBeLessThanOrEqual(2.5 * electionTicks)
    }
  },
)

test('Raft replaces a lost leader after the network becomes slow', () => {
  for (let seed = 1; seed <= 10; seed++) {
    const network = new Network(3, seed)
    network.run(100)
    network.delay = [10, 15]
    expect(network.failover(), `seed ${seed}`).toBeLessThan(1000)
    expect(network.run(1000), `seed ${seed}`).toBeGreaterThan(0.8)
  }
})

test.for([
  { members: 3, delay: [0, 1], least: 0.99 },
  { members: 3, delay: [4, 6], least: 0.9 },
  { members: 5, delay: [4, 6], least: 0.9 },
  { members: 3, delay: [10, 15], least: 0.6 },
  { members: 5, delay: [10, 15], least: 0.6 },
  { members: 3, delay: [0, 20], least: 0.6 },
] as const)(
  'Raft keeps its leader on a slow network ($members members, delay $delay.0 to $delay.1 ticks)',
  ({ members, delay, least }) => {
    for (let seed = 1; seed <= 10; seed++) {
      const network = new Network(members, seed)
      network.delay = delay
      expect(network.run(2000), `seed ${seed}`).toBeGreaterThan(least)
    }
  },
)

test('doubles the Raft election timeout after replacing a leader that was only slow', () => {
  const timeoutAfter = (before: (one: One) => void) => {
    const one = new One({ config: { electionTicks } })
    before(one)
    one.step({ type: 'heartbeat', from: 2, term: 9 })
    let ticks = 0
    for (; one.node.role === 'follower'; ticks++) one.tick()
    return ticks
  }
  const late = (one: One) => one.step({ type: 'heartbeat', from: 3, term: 7 })
  const elected = { from: 2, term: 8, lastIndex: 9, lastTerm: 7 }
  expect(timeoutAfter(() => undefined)).toBe(electionTicks)
  expect(
    timeoutAfter((one) => {
      late(one)
      one.tick(electionTicks)
      one.step({ type: 'vote', ...elected })
      late(one)
      late(one)
    }),
  ).toBe(2 * electionTicks)
  expect(
    timeoutAfter((one) => {
      late(one)
      one.step({ type: 'vote', transfer: true, ...elected })
      late(one)
    }),
  ).toBe(electionTicks)
})

test('Raft uses the normal election timeout again once the leader is stable', () => {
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

  const stable = new One({ config: { electionTicks } })
  followed(stable, 1)
  stable.step({ type: 'heartbeat', from: 3, term: 7 })
  followed(stable, 501 * electionTicks)
  expect(timeout(stable)).toBe(electionTicks - 1)

  const cut = new One({ config: { electionTicks } })
  followed(cut, 3 * electionTicks)
  cut.step({ type: 'heartbeat', from: 3, term: 7 })
  followed(cut, 1)
  expect(timeout(cut)).toBe(electionTicks - 1)
})
