import { describe, expect, it, vi } from 'vitest'
import { World } from '../api/testing/world.ts'
import { DigestHistory } from './digests.ts'
import { ReplicaCheck, verdictOf } from './replica-check.ts'

const of = (digests: Record<string, number>) => new Map(Object.entries(digests))

describe('the verdict on replica digests', () => {
  it('reports a node whose state checksum differs from the majority, even the local node', () => {
    expect(verdictOf(of({ a: 1, b: 1, c: 1 }), 'a')).toEqual({
      right: ['a', 'b', 'c'],
      wrong: [],
      undecided: false,
    })
    expect(verdictOf(of({ a: 1, b: 2, c: 1 }), 'a')).toEqual({
      right: ['a', 'c'],
      wrong: ['b'],
      undecided: false,
    })
    expect(verdictOf(of({ a: 2, b: 1, c: 1 }), 'a')).toEqual({
      right: ['b', 'c'],
      wrong: ['a'],
      undecided: false,
    })
  })

  it('reports the state checksum comparison as undecided when no majority of nodes agrees', () => {
    expect(verdictOf(of({ a: 1, b: 2 }), 'a')).toEqual({ right: ['a'], wrong: ['b'], undecided: true })
    expect(verdictOf(of({ a: 1, b: 2, c: 3 }), 'a')).toMatchObject({ undecided: true })
    expect(verdictOf(of({ a: 1, b: 1, c: 2, d: 2 }), 'a')).toMatchObject({ undecided: true })
  })

  it('the state checksum comparison treats the only node of a cluster as correct', () => {
    expect(verdictOf(of({ a: 1 }), 'a')).toEqual({ right: ['a'], wrong: [], undecided: false })
    expect(verdictOf(of({}), 'a')).toEqual({ right: [], wrong: [], undecided: true })
  })
})

describe('the digest history', () => {
  it('returns the checksum of the cluster state at a recent Raft log index', () => {
    const history = new DigestHistory(10, 100)
    history.push(12, 120)
    expect([9, 10, 11, 12, 99].map((index) => history.at(index))).toEqual([undefined, 100, 100, 120, 120])
    for (let index = 13; index < 40_000; index++) history.push(index, index * 10)
    expect(history.at(39_000)).toBe(390_000)
    expect(history.at(12)).toBeUndefined()
  })
})

describe("the leader's replica check", () => {
  const noLog = { info: () => undefined, warn: () => undefined, error: () => undefined }

  /** Starts three agents with these digests, and records the repair actions. */
  async function three(digests: [number, number, number], voters = true) {
    const world = await World.create(3)
    const actions: string[] = []
    const current = [...digests]
    const checks = world.agents.map(
      (cluster, at) =>
        new ReplicaCheck({
          cluster,
          digestAt: () => current[at],
          handOver: async (nodes) => (actions.push(`hand over to ${nodes.join()}`), voters),
          rebuild: async (right) => void actions.push(`${cluster.self.node} from ${right.join()}`),
          log: noLog,
          everyMs: 1_000_000,
        }),
    )
    const codes = () =>
      world.log.events.map(({ code }) => code).filter((code) => code.startsWith('node.state'))
    const flags = () =>
      [...world.log.state.nodes.values()].filter((row) => row.state_differs).map(({ id }) => id)
    const close = async () => {
      for (const check of checks) check.stop()
      await world.close()
    }
    return {
      actions,
      codes,
      flags,
      current,
      close,
      leader: checks[0] as ReplicaCheck,
      other: checks[1] as ReplicaCheck,
    }
  }

  it('repairs no node when all nodes have the same cluster state checksum', async () => {
    const { actions, codes, leader, other, close } = await three([1, 1, 1])
    await leader.check()
    await other.check()
    expect([actions, codes()]).toEqual([[], []])
    await close()
  })

  it('reports and rebuilds a follower whose state differs from the majority', async () => {
    const { actions, codes, flags, current, leader, close } = await three([1, 1, 2])
    await leader.check()
    await vi.waitFor(() => expect(actions).toEqual(['node-3 from node-1,node-2']))
    expect(flags()).toEqual(['node-3'])
    await leader.check()
    await vi.waitFor(() => expect(actions).toHaveLength(2))
    expect(codes()).toEqual(['node.state_differs'])
    current[2] = 1
    await leader.check()
    expect(codes()).toEqual(['node.state_differs', 'node.state_equal'])
    expect(flags()).toEqual([])
    await close()
  })

  it('a leader whose state differs from the majority steps down, or else rebuilds its state', async () => {
    const one = await three([2, 1, 1])
    await one.leader.check()
    expect([one.actions, one.flags()]).toEqual([['hand over to node-2,node-3'], ['node-1']])
    await one.close()
    const two = await three([2, 1, 1], false)
    await two.leader.check()
    expect(two.actions).toEqual(['hand over to node-2,node-3', 'node-1 from node-2,node-3'])
    await two.close()
  })

  it("rebuilds no node's cluster state when no majority has the same checksum", async () => {
    const { actions, flags, leader, close } = await three([1, 2, 3])
    await leader.check()
    expect([actions, flags()]).toEqual([[], ['node-2', 'node-3']])
    await close()
  })
})
