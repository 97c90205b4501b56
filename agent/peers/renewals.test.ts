import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { ProblemError } from '../../contract/index.ts'
import type { ClusterStatus, PeerHandler, PeerRequest, PeerResponse } from '../cluster-interface/cluster.ts'
import { nodeIdOf } from '../state/nodes/rules.ts'
import { isMajority, Renewals, Told, vouchedFor } from './renewals.ts'

test('a quorum needs a majority of both old and new voters during a Raft membership change', () => {
  expect(isMajority([[1, 2, 3]], new Set([1, 3]))).toBe(true)
  expect(isMajority([[1, 2, 3]], new Set([1, 4, 5]))).toBe(false)
  expect(
    isMajority(
      [
        [1, 2, 3],
        [2, 3, 4],
      ],
      new Set([1, 2]),
    ),
  ).toBe(false)
  expect(
    isMajority(
      [
        [1, 2, 3],
        [2, 3, 4],
      ],
      new Set([2, 3]),
    ),
  ).toBe(true)
  expect(isMajority([], new Set([1]))).toBe(false)
})

test("the age of a node's lease to run tasks is the highest that a majority of voters confirms", () => {
  const ages = new Map([
    [1, 50],
    [2, 10],
    [3, 30],
  ])
  expect(vouchedFor([[1, 2, 3]], ages)).toBe(30)
  expect(
    vouchedFor(
      [
        [1, 2, 3],
        [2, 4, 5],
      ],
      ages,
    ),
  ).toBe(0)
  expect(vouchedFor([[1]], ages)).toBe(50)
})

test("a restarted Raft voter assumes that it just renewed every node's lease to run tasks", () => {
  const confirmations = new Told(1_000)
  expect(confirmations.age('node-4', 5_000)).toBe(4_000)
  confirmations.tell('node-4', 4_500)
  expect(confirmations.age('node-4', 5_000)).toBe(500)
  expect(confirmations.age('node-5', 5_000)).toBe(4_000)
})

/** Members that call each other's handlers directly and share a fake clock. */
class World {
  now = 1_000
  readonly down = new Set<number>()
  readonly members: readonly Renewals[]
  readonly #statuses = new Map<number, ClusterStatus>()
  readonly #listeners = new Map<number, (status: ClusterStatus) => void>()
  readonly #handlers = new Map<string, PeerHandler>()

  /** The members in `withLeader` have seen a leader since they started. */
  constructor(withLeader = [1, 2, 3, 4]) {
    this.members = [1, 2, 3, 4].map((member) => this.#start(member))
    for (const member of withLeader) this.setStatus(member, { leader: 'node-1' })
  }

  setStatus(member: number, change: Partial<ClusterStatus>): void {
    const status = { ...(this.#statuses.get(member) as ClusterStatus), ...change }
    this.#statuses.set(member, status)
    this.#listeners.get(member)?.(status)
  }

  /** Makes these members lose their leader. */
  leaderless(...members: number[]): void {
    for (const member of members) this.setStatus(member, { leader: null, isLeader: false })
  }

  renew(member: number): Promise<number | undefined> {
    return (this.members[member - 1] as Renewals).ask()
  }

  sinceRenewed(member: number, node: string): Promise<number> {
    return (this.members[member - 1] as Renewals).sinceRenewed(node)
  }

  #start(member: number): Renewals {
    const status = {
      leader: null,
      isLeader: false,
      term: 1,
      commit: 1,
      applied: 1,
      voters: [1, 2, 3],
      learners: [4],
      leaving: [],
    }
    this.#statuses.set(member, status)
    return new Renewals({
      cluster: {
        self: { node: nodeIdOf(member), member },
        status: () => this.#statuses.get(member) as ClusterStatus,
        onStatus: (listener) => {
          this.#listeners.set(member, listener)
          return () => this.#listeners.delete(member)
        },
        peers: {
          request: (to, request) => this.#deliver(member, to, request),
          serve: (path, handler) => void this.#handlers.set(`node-${member}${path}`, handler),
        },
      },
      clock: () => this.now,
    })
  }

  async #deliver(from: number, to: string, request: PeerRequest): Promise<PeerResponse> {
    const handler = this.#handlers.get(`${to}${request.path}`)
    if (!handler || this.down.has(Number(to.slice(5)))) throw new ProblemError('node_unreachable')
    let answer = ''
    const incoming = Readable.from([Buffer.from(request.body as string)])
    const response = { end: (body: string) => (answer = body) }
    await handler(nodeIdOf(from), incoming as Parameters<PeerHandler>[1], response as never)
    return { status: 200, headers: {}, body: Readable.from([Buffer.from(answer)]) }
  }
}

test("Raft voters renew a node's lease to run tasks only if most of them have no leader", async () => {
  const world = new World()
  world.leaderless(4)
  world.now = 9_000
  expect(await world.renew(4)).toBeUndefined()
  world.leaderless(2)
  expect(await world.renew(4)).toBeUndefined()
  world.leaderless(3)
  expect(await world.renew(4)).toBe(9_000)
  world.down.add(1)
  expect(await world.renew(4)).toBe(9_000)
  world.down.add(2)
  expect(await world.renew(4)).toBeUndefined()
})

test('tells a reconnected leader which node leases were renewed while it was disconnected', async () => {
  const world = new World()
  world.now = 60_000
  world.leaderless(2, 3, 4)
  await world.renew(4)
  world.now = 70_000
  // Member 1 stayed leader throughout, and now reconnects to one voter.
  world.setStatus(2, { leader: 'node-1' })
  world.down.add(3)
  expect(await world.sinceRenewed(1, 'node-4')).toBe(10_000)
  expect(await world.sinceRenewed(1, 'node-3')).toBe(69_000)
  world.down.add(2)
  expect(await world.sinceRenewed(1, 'node-4')).toBe(0)
})

test("renewing a node's lease during a Raft voter change needs both old and new majorities", async () => {
  const world = new World()
  world.now = 60_000
  world.setStatus(1, { voters: [1, 2, 4] })
  world.now = 65_000
  expect(await world.sinceRenewed(1, 'node-3')).toBe(5_000)
  world.leaderless(2, 3, 4)
  world.setStatus(2, { voters: [1, 2, 4], leaving: [1, 2, 3] })
  world.down.add(1)
  // The lagging requester counts 2 and 3 as a majority of [1, 2, 3], but member 2 also knows [1, 2, 4].
  expect(await world.renew(3)).toBeUndefined()
})

test("a Raft voter renews no node's lease to run tasks until it has seen a leader since startup", async () => {
  const world = new World([1, 2, 4])
  world.leaderless(2, 4)
  expect(await world.renew(4)).toBeUndefined()
  world.leaderless(1)
  expect(await world.renew(4)).toBe(1_000)
})
