import { describe, expect, test } from 'vitest'
import { encodeConfChange } from './codec.ts'
import { describeMessage } from './describe.ts'
import { One, TICKS, entry } from '../testing/one.ts'
import { EMPTY_CONF, type Message } from './types.ts'

// Each test covers a rule of the thesis (Ongaro 2014) or a known bug of other implementations. The logs of initial
// members start at index 2, after a bootstrap entry of term 1.

const only = (ms: Message[], type: Message['type']) => ms.filter((m) => m.type === type)
const texts = (ms: Message[]) => ms.map(describeMessage)

describe('elections (Raft thesis 3.4, 9.6)', () => {
  test('a Raft follower starts a pre-vote after the election timeout, in the same term', () => {
    const one = new One()
    const out = one.tick(TICKS)
    expect(texts(out)).toEqual(['1->2 preVote term=2 last=1/1', '1->3 preVote term=2 last=1/1'])
    expect([one.node.role, one.node.term]).toEqual(['preCandidate', 1])
  })

  test('Raft randomizes the election timeout between one and two base timeouts', () => {
    const seen = new Set<number>()
    for (const r of [0, 0.31, 0.999]) {
      const one = new One({ rng: () => r })
      let ticks = 0
      while (one.node.role === 'follower') {
        one.tick()
        ticks++
      }
      expect(ticks).toBeGreaterThanOrEqual(TICKS)
      expect(ticks).toBeLessThan(2 * TICKS)
      seen.add(ticks)
    }
    expect(seen.size).toBe(3)
  })

  test('a Raft node saves its own vote to disk before requesting votes from other members', () => {
    const one = new One()
    one.tick(TICKS)
    one.node.step({ type: 'preVoteReply', from: 2, to: 1, term: 2, granted: true, commit: 1, commitTerm: 1 })
    const ready = one.node.ready()
    expect(ready.hard).toEqual({ term: 2, vote: 1, commit: 1 })
    expect(ready.mustSync).toBe(true)
    expect(only([...ready.messages], 'vote')).toEqual([])
    expect(texts([...ready.afterSync])).toContain('1->2 vote term=2 last=1/1')
    expect(one.node.role).toBe('candidate')
    one.persist(ready)
    expect(one.step({ type: 'voteReply', from: 3, granted: true })).not.toEqual([])
    expect(one.node.role).toBe('leader')
  })

  test('a Raft candidate ignores duplicate votes', () => {
    const one = new One({ conf: { voters: [1, 2, 3, 4, 5] } })
    one.tick(TICKS)
    for (let i = 0; i < 3; i++) one.step({ type: 'preVoteReply', from: 2, term: 2, granted: true })
    expect(one.node.role).toBe('preCandidate')
    one.step({ type: 'preVoteReply', from: 3, term: 2, granted: true })
    for (let i = 0; i < 3; i++) one.step({ type: 'voteReply', from: 2, granted: true })
    expect(one.node.role).toBe('candidate')
    one.step({ type: 'voteReply', from: 2, granted: false })
    one.step({ type: 'voteReply', from: 4, granted: true })
    expect(one.node.role).toBe('leader')
  })

  test('a Raft node becomes a follower again when a majority rejects its pre-vote', () => {
    const one = new One()
    one.tick(TICKS)
    one.step({ type: 'preVoteReply', from: 2, granted: false })
    expect(one.node.role).toBe('preCandidate')
    one.step({ type: 'preVoteReply', from: 3, granted: false })
    expect([one.node.role, one.node.term]).toEqual(['follower', 1])
  })

  test('a Raft node grants one vote per term and remembers it after a restart', () => {
    const one = new One()
    const requestVote = (from: number) => one.step({ type: 'vote', from, term: 5, lastIndex: 1, lastTerm: 1 })
    expect(texts(requestVote(2))).toEqual(['1->2 voteReply term=5 granted'])
    expect(texts(requestVote(3))).toEqual(['1->3 voteReply term=5 refused'])
    expect(texts(requestVote(2))).toEqual(['1->2 voteReply term=5 granted'])
    const { hard } = one.store.crashed().initial()
    expect(hard).toMatchObject({ term: 5, vote: 2 })
    const again = new One({ hard })
    expect(texts(again.step({ type: 'vote', from: 3, term: 5, lastIndex: 1, lastTerm: 1 }))).toEqual([
      '1->3 voteReply term=5 refused',
    ])
  })

  test('a former Raft leader does not vote for another node in the same term', () => {
    const one = new One()
    one.lead(2)
    const { term } = one.node
    one.tick(2 * TICKS) // No member responds, so the leader loses its quorum.
    expect(one.node.role).not.toBe('leader')
    expect(texts(one.step({ type: 'vote', from: 2, term, lastIndex: 99, lastTerm: term }))).toEqual([
      `1->2 voteReply term=${term} refused`,
    ])
  })

  test('a Raft node saves its vote to disk before sending the vote', () => {
    const one = new One()
    one.node.step({
      type: 'vote',
      from: 2,
      to: 1,
      term: 2,
      lastIndex: 1,
      lastTerm: 1,
      transfer: false,
      commit: 1,
      commitTerm: 1,
    })
    const ready = one.node.ready()
    expect(ready.messages).toEqual([])
    expect(ready.hard).toEqual({ term: 2, vote: 2, commit: 1 })
    expect(texts([...ready.afterSync])).toEqual(['1->2 voteReply term=2 granted'])
  })

  test.each([
    [[2, 2], 3, 3, true],
    [[2, 2], 3, 1, true],
    [[2, 2], 2, 3, true],
    [[2, 2], 2, 2, false],
    [[2, 2], 1, 9, false],
  ])(
    'a Raft node votes only for an up-to-date log (own terms %j, candidate term %d, index %d)',
    (terms, lastTerm, lastIndex, granted) => {
      const one = new One({ terms })
      expect(one.step({ type: 'vote', from: 2, term: 9, lastIndex, lastTerm })).toMatchObject([{ granted }])
    },
  )

  test('a Raft node with an active leader ignores vote requests, except for a leadership transfer', () => {
    const one = new One()
    one.step({ type: 'heartbeat', from: 2, term: 2 })
    expect(one.step({ type: 'preVote', from: 3, term: 9, lastIndex: 9, lastTerm: 9 })).toEqual([])
    expect(one.step({ type: 'vote', from: 3, term: 9, lastIndex: 9, lastTerm: 9 })).toEqual([])
    expect(one.node.term).toBe(2)
    expect(
      one.step({ type: 'vote', from: 3, term: 9, lastIndex: 9, lastTerm: 9, transfer: true }),
    ).toMatchObject([{ granted: true }])
  })

  test("a pre-vote request does not change the receiver's Raft term", () => {
    const one = new One()
    expect(texts(one.step({ type: 'preVote', from: 3, term: 9, lastIndex: 9, lastTerm: 9 }))).toEqual([
      '1->3 preVoteReply term=9 granted',
    ])
    expect([one.node.term, one.node.leader]).toEqual([1, 0])
  })

  test('Raft learners and non-members can vote, but cannot start an election', () => {
    for (const conf of [{ voters: [2, 3], learners: [1] }, { voters: [2, 3] }]) {
      const one = new One({ conf })
      expect(one.tick(5 * TICKS)).toEqual([])
      one.step({ type: 'timeoutNow', from: 2 })
      expect(one.node.role).toBe('follower')
      expect(one.step({ type: 'vote', from: 2, term: 9, lastIndex: 9, lastTerm: 9 })).toMatchObject([
        { granted: true },
      ])
    }
  })

  test('a Raft node adopts a newer term, and reports it to senders with an older term', () => {
    const one = new One()
    one.lead(2)
    one.step({ type: 'appendReply', from: 3, term: 50 })
    expect([one.node.role, one.node.term]).toEqual(['follower', 50])
    expect(texts(one.step({ type: 'heartbeat', from: 2, term: 3 }))).toEqual([
      '1->2 appendReply term=50 match=0',
    ])
  })

  test('a Raft leader becomes a follower when a majority stops responding', () => {
    const one = new One()
    one.lead(2)
    for (let i = 0; i < 5; i++) {
      one.tick(TICKS / 2)
      one.step({ type: 'heartbeatReply', from: 3 })
    }
    expect(one.node.role).toBe('leader')
    one.tick(2 * TICKS)
    expect(one.node.role).toBe('follower')
  })

  test('a Raft node cancels its election when the current leader contacts it', () => {
    const one = new One()
    one.tick(TICKS)
    one.step({ type: 'append', from: 3, prevIndex: 1, prevTerm: 1 })
    expect([one.node.role, one.node.leader]).toEqual(['follower', 3])
  })

  test('a Raft node starts no election until committed membership changes are applied', () => {
    const change = {
      ...entry(2, 1),
      kind: 'config' as const,
      data: encodeConfChange({ changes: [{ type: 'remove', id: 1 }] }),
    }
    const late = new One()
    late.node.step({ ...blankAppend, entries: [change], commit: 2 })
    const ready = late.node.ready()
    late.persist(ready)
    late.node.campaign() // The change is committed and durable, but not applied.
    expect(late.node.role).toBe('follower')
  })
})

const blankAppend = {
  type: 'append' as const,
  from: 2,
  to: 1,
  term: 1,
  prevIndex: 1,
  prevTerm: 1,
  commit: 1,
  entries: [],
}

describe('replication (Raft thesis 3.5, 3.6)', () => {
  test('a new Raft leader sends an empty log entry to all followers', () => {
    const one = new One()
    expect(texts(one.lead(2))).toEqual([
      '1->2 append term=2 prev=1/1 commit=1 [2/2 empty]',
      '1->3 append term=2 prev=1/1 commit=1 [2/2 empty]',
    ])
  })

  test('a Raft leader sends entries to followers without waiting for its own disk write', () => {
    const one = new One()
    one.lead(2)
    one.step({ type: 'appendReply', from: 2, index: 2 })
    one.node.propose(Buffer.from('x'))
    const ready = one.node.ready()
    expect(texts([...ready.messages]).some((t) => t.includes('3 "x"'))).toBe(true)
    expect(ready.entries.map((e) => e.index)).toEqual([3])
    one.persist(ready)
    expect(one.node.commitIndex).toBe(2)
    one.step({ type: 'appendReply', from: 2, index: 3 })
    expect(one.node.commitIndex).toBe(3)
  })

  test('does not delay heartbeats or commits during a slow disk write on the Raft leader', () => {
    const one = new One({ config: { heartbeatTicks: 1 } })
    one.lead(2)
    one.node.propose(Buffer.from('a'))
    const writing = one.node.ready()
    expect(writing.persist).toBe(true)
    one.node.tick()
    const ack = { type: 'appendReply', to: 1, term: one.node.term, index: 3, rejected: false } as const
    for (const from of [2, 3]) one.node.step({ ...ack, from, hintIndex: 0, hintTerm: 0 })
    const meanwhile = one.node.ready(false)
    expect(meanwhile.messages.filter((m) => m.type === 'heartbeat').map((m) => m.to)).toEqual([2, 3])
    expect(meanwhile.persist).toBe(false)
    expect(one.node.commitIndex).toBe(3)
    expect(meanwhile.committed).not.toContainEqual(expect.objectContaining({ index: 3 }))
    one.persist(writing)
    expect(one.node.ready().committed).toContainEqual(expect.objectContaining({ index: 3 }))
  })

  test('a single-node Raft cluster commits an entry only after writing it to disk', () => {
    const one = new One({ conf: { voters: [1] } })
    one.node.campaign()
    one.drain()
    expect(one.node.role).toBe('leader')
    one.node.propose(Buffer.from('x'))
    const ready = one.node.ready()
    expect(ready.entries).toHaveLength(1)
    expect(one.node.commitIndex).toBe(2)
    one.persist(ready)
    one.drain()
    expect(one.applied.at(-1)?.index).toBe(3)
  })

  test('Raft commits old entries only with an entry of the current term (thesis figure 3.7)', () => {
    const one = new One({ terms: [2], hard: { term: 3 } })
    one.lead(2) // term 4: its own empty entry is index 3
    one.step({ type: 'appendReply', from: 2, index: 2 })
    one.step({ type: 'appendReply', from: 3, index: 2 })
    expect(one.node.commitIndex).toBe(1)
    one.step({ type: 'appendReply', from: 3, index: 3 })
    expect(one.node.commitIndex).toBe(3)
  })

  test('a Raft follower replaces conflicting entries, and replies after the disk write', () => {
    const one = new One({ terms: [2, 2, 2] })
    one.node.step({ ...blankAppend, term: 4, prevIndex: 2, prevTerm: 2, entries: [entry(3, 4)] })
    const ready = one.node.ready()
    expect(ready.messages).toEqual([])
    expect(texts([...ready.afterSync])).toEqual(['1->2 appendReply term=4 match=3'])
    one.persist(ready)
    expect(one.terms()).toEqual([2, 4])
  })

  test('delayed Raft messages do not undo replication progress', () => {
    const one = new One({ terms: [1, 1, 1] })
    expect(texts(one.step({ ...blankAppend, entries: [entry(2, 1)] }))).toEqual([
      '1->2 appendReply term=1 match=2',
    ])
    expect(one.terms()).toEqual([1, 1, 1])
    const leader = new One()
    leader.lead(2)
    leader.step({ type: 'appendReply', from: 2, index: 2 })
    leader.step({ type: 'appendReply', from: 2, index: 1 })
    expect(leader.node.status().progress.get(2)?.match).toBe(2)
    expect(leader.node.commitIndex).toBe(2)
  })

  test('Raft repairs 50 conflicting log entries in at most three round trips', () => {
    const leader = new One({ terms: [1, ...Array.from({ length: 50 }, () => 5)], hard: { term: 6 } })
    const follower = new One({ id: 2, terms: [1, ...Array.from({ length: 50 }, () => 4)], hard: { term: 6 } })
    let out = leader.lead(2)
    let rounds = 0
    while (follower.node.status().lastIndex < 54 && rounds++ < 10) {
      const answers = out.filter((m) => m.to === 2).flatMap((m) => (follower.node.step(m), follower.drain()))
      out = answers.flatMap((m) => (leader.node.step(m), leader.drain()))
      if (follower.terms().join() === leader.terms().join()) break
    }
    expect(follower.terms()).toEqual(leader.terms())
    expect(rounds).toBeLessThanOrEqual(3)
  })

  test('a Raft leader resumes replication when the follower answers a heartbeat', () => {
    const one = new One({ config: { maxInflightMessages: 1 } })
    one.lead(2)
    expect(one.node.propose(Buffer.from('a'))).toMatchObject({ index: 3 })
    expect(only(one.drain(), 'append').filter((m) => m.to === 3)).toEqual([])
    const out = one.step({ type: 'heartbeatReply', from: 3 })
    expect(texts(out)).toEqual(['1->3 append term=2 prev=1/1 commit=1 [2/2 empty, 2/3 "a"]'])
  })

  test('a Raft leader sends simultaneous writes in one message per follower', () => {
    const one = new One()
    one.lead(2)
    for (const from of [2, 3]) one.step({ type: 'appendReply', from, index: 2 })
    for (let i = 0; i < 100; i++) one.node.propose(Buffer.from('x'))
    expect(only(one.drain(), 'append').map((m) => m.type === 'append' && m.entries.length)).toEqual([
      100, 100,
    ])
  })

  test('a Raft leader rejects writes while too much data is uncommitted', () => {
    const one = new One({ config: { maxUncommittedBytes: 100 } })
    one.lead(2)
    one.step({ type: 'appendReply', from: 2, index: 2 })
    expect(one.node.propose(Buffer.alloc(500))).toMatchObject({ index: 3 }) // The first entry always fits.
    expect(one.node.propose(Buffer.alloc(1))).toBe('busy')
    one.drain()
    one.step({ type: 'appendReply', from: 2, index: 3 })
    expect(one.node.propose(Buffer.alloc(1))).toMatchObject({ index: 4 })
  })

  test('a Raft node that is not the leader drops a proposed entry', () => {
    expect(new One().node.propose(Buffer.from('x'))).toBe('dropped')
  })

  test('a Raft heartbeat commits only entries that the follower has acknowledged', () => {
    const one = new One()
    one.lead(2)
    one.step({ type: 'appendReply', from: 2, index: 2 })
    expect(texts(only(one.tick(), 'heartbeat'))).toEqual([
      '1->2 heartbeat term=2 commit=2',
      '1->3 heartbeat term=2 commit=0',
    ])
  })

  test('throws when committed entries are missing from the Raft log', () => {
    const one = new One()
    expect(() => one.step({ type: 'heartbeat', from: 2, commit: 99 })).toThrow(/truncated or lost/)
    expect(() => new One({ hard: { commit: 7 } })).toThrow(/truncated or lost/)
  })
})

describe('snapshots (Raft thesis 5)', () => {
  const meta = { index: 20, term: 3, conf: { ...EMPTY_CONF, voters: [1, 2, 3] }, bytes: 1, crc32c: 0 }

  test('a Raft follower acknowledges a snapshot only after it has replaced the outdated log', () => {
    const one = new One({ terms: [2, 2] })
    one.node.step({ type: 'snapshot', from: 2, to: 1, term: 4, meta })
    const ready = one.node.ready()
    expect(ready.snapshot).toEqual(meta)
    expect(one.node.hasPendingSnapshot).toBe(true)
    one.node.campaign()
    expect(one.node.role).toBe('follower') // It cannot campaign before the snapshot is installed.
    expect(texts([...ready.afterSync])).toEqual(['1->2 appendReply term=4 match=20'])
    one.persist(ready)
    expect(one.node.status()).toMatchObject({
      applied: 20,
      commit: 20,
      lastIndex: 20,
      firstIndex: 21,
      term: 4,
    })
  })

  test('a Raft node skips a snapshot that is outdated or does not list the node as a member', () => {
    const have = Array.from({ length: 25 }, () => 3)
    const one = new One({ terms: have })
    one.step({ type: 'snapshot', from: 2, meta })
    expect(one.node.status()).toMatchObject({ commit: 20, lastIndex: 26 })
    const nonMember = new One({ terms: [2] })
    const others = { ...meta, conf: { ...EMPTY_CONF, voters: [2, 3] } }
    expect(texts(nonMember.step({ type: 'snapshot', from: 2, meta: others }))).toEqual([
      '1->2 appendReply term=2 match=1',
    ])
    const late = new One({ terms: have, hard: { commit: 22 } })
    expect(texts(late.step({ type: 'snapshot', from: 2, meta }))).toEqual([
      '1->2 appendReply term=3 match=22',
    ])
  })

  test('a Raft leader sends a snapshot to a lagging member only if the snapshot lists that member', () => {
    const one = new One({ conf: { voters: [1, 2], learners: [9] } })
    one.lead(2)
    one.step({ type: 'appendReply', from: 2, index: 2 })
    const rejected = () => one.step({ type: 'appendReply', from: 9, index: 1, rejected: true })
    expect(only(rejected(), 'snapshot')).toEqual([])
    expect(one.node.takeSnapshotWanted()).toBe(true)
    one.store.createNow({ index: 2, term: 2, conf: { ...EMPTY_CONF, voters: [1, 2] } }, Buffer.from('x'))
    expect(only(one.step({ type: 'heartbeatReply', from: 9 }), 'snapshot')).toEqual([])
    one.node.propose(Buffer.from('y'))
    one.drain()
    one.step({ type: 'appendReply', from: 2, index: 3 })
    one.store.createNow({ index: 3, term: 2, conf: one.node.conf }, Buffer.from('x'))
    expect(only(one.step({ type: 'heartbeatReply', from: 9 }), 'snapshot')).toHaveLength(1)
    expect(one.node.status().progress.get(9)).toMatchObject({ state: 'snapshot', next: 4 })
    expect(only(one.step({ type: 'heartbeatReply', from: 9 }), 'snapshot')).toEqual([]) // Only one is sent at a time.
    one.node.reportSnapshot(9, false)
    expect(one.node.status().progress.get(9)).toMatchObject({ state: 'probe', next: 1 })
    one.step({ type: 'heartbeatReply', from: 9 })
    one.node.reportSnapshot(9, true)
    one.step({ type: 'appendReply', from: 9, index: 3 })
    expect(one.node.status().progress.get(9)).toMatchObject({ state: 'replicate', match: 3 })
  })
})

describe('reads (Raft thesis 6.4)', () => {
  test('a new Raft leader delays reads until its first entry is committed', () => {
    const one = new One()
    one.lead(2)
    one.node.readIndex('a')
    expect(only(one.drain(), 'heartbeat')).toEqual([])
    one.step({ type: 'heartbeatReply', from: 2, read: 0 })
    expect(one.reads).toEqual([])
    const out = one.step({ type: 'appendReply', from: 2, index: 2 })
    expect(texts(only(out, 'heartbeat'))).toContain('1->2 heartbeat term=2 commit=2 read=1')
    one.step({ type: 'heartbeatReply', from: 2, read: 1 })
    expect(one.reads).toEqual([{ id: 'a', index: 2 }])
  })

  test('a Raft heartbeat reply confirms only reads that started before the heartbeat', () => {
    const one = new One()
    one.lead(2)
    one.step({ type: 'appendReply', from: 2, index: 2 })
    one.node.readIndex('a')
    one.node.readIndex('b')
    one.drain()
    one.node.readIndex('c')
    one.drain()
    one.step({ type: 'heartbeatReply', from: 3, read: 2 })
    expect(one.reads.map((r) => r.id)).toEqual(['a', 'b'])
    one.step({ type: 'heartbeatReply', from: 3, read: 2 }) // This reply is a duplicate.
    expect(one.reads).toHaveLength(2)
    one.step({ type: 'heartbeatReply', from: 2, read: 3 })
    expect(one.reads.map((r) => r.id)).toEqual(['a', 'b', 'c'])
  })

  test('a Raft leader confirms a forwarded read with replies from voters, not learners', () => {
    const one = new One({ conf: { voters: [1, 2, 3], learners: [4] } })
    one.lead(2)
    one.step({ type: 'appendReply', from: 2, index: 2 })
    one.step({ type: 'readIndex', from: 4, term: 0, id: 'x' } as never)
    expect(only(one.step({ type: 'heartbeatReply', from: 4, read: 1 }), 'readIndexReply')).toEqual([])
    expect(texts(only(one.step({ type: 'heartbeatReply', from: 3, read: 1 }), 'readIndexReply'))).toEqual([
      '1->4 readIndexReply term=2 id=x index=2',
    ])
    const follower = new One()
    expect(follower.node.readIndex('y')).toBe(false)
    follower.step({ type: 'heartbeat', from: 2, term: 2 })
    expect(follower.node.readIndex('y')).toBe(true)
    expect(texts(follower.drain())).toEqual(['1->2 readIndex term=0 id=y'])
  })

  test('a Raft leader drops pending reads when another node becomes leader', () => {
    const one = new One()
    one.lead(2)
    one.step({ type: 'appendReply', from: 2, index: 2 })
    one.node.readIndex('a')
    one.drain()
    one.step({ type: 'heartbeat', from: 3, term: 9 })
    one.step({ type: 'heartbeatReply', from: 2, term: 9, read: 1 })
    expect(one.reads).toEqual([])
  })
})

describe('leadership transfer (Raft thesis 3.10)', () => {
  test('transfers Raft leadership only after the target node has all log entries', () => {
    const one = new One()
    one.lead(2)
    one.step({ type: 'appendReply', from: 2, index: 2 })
    one.node.transferTo(3)
    expect(one.node.propose(Buffer.from('x'))).toBe('dropped')
    expect(only(one.drain(), 'timeoutNow')).toEqual([])
    expect(texts(only(one.step({ type: 'appendReply', from: 3, index: 2 }), 'timeoutNow'))).toEqual([
      '1->3 timeoutNow term=2',
    ])
    for (let i = 0; i < TICKS; i++) {
      one.tick()
      one.step({ type: 'heartbeatReply', from: 2 })
    }
    expect(one.node.propose(Buffer.from('x'))).toMatchObject({ index: 3 })
  })

  test('the target of a Raft leadership transfer starts an election without a pre-vote', () => {
    const one = new One()
    one.step({ type: 'heartbeat', from: 2, term: 2 })
    expect(texts(one.step({ type: 'timeoutNow', from: 2 }))).toContain('1->2 vote term=3 last=1/1 transfer')
  })

  test('Raft does not transfer leadership to a learner or a non-member', () => {
    const one = new One({ conf: { voters: [1, 2], learners: [3] } })
    one.lead(2)
    for (const to of [3, 9]) one.node.transferTo(to)
    expect(one.node.transferring).toBe(0)
  })
})

describe('membership (Raft thesis 4)', () => {
  const add = (id: number) => ({ changes: [{ type: 'learner' as const, id }] })

  test('a Raft leader allows only one membership change at a time', () => {
    const one = new One({ terms: [1] })
    one.lead(2)
    expect(() => one.node.proposeConf(add(4))).toThrow(expect.objectContaining({ code: 'conf_pending' }))
    one.step({ type: 'appendReply', from: 2, index: 3 })
    expect(one.node.proposeConf(add(4))).toMatchObject({ index: 4 })
    expect(() => one.node.proposeConf(add(5))).toThrow(expect.objectContaining({ code: 'conf_pending' }))
    one.drain()
    expect(one.node.conf.learners).toEqual([]) // The change takes effect only when applied.
    one.step({ type: 'appendReply', from: 3, index: 4 })
    expect(one.node.conf.learners).toEqual([4])
    expect(() =>
      one.node.proposeConf({
        changes: [
          { type: 'remove', id: 4 },
          { type: 'voter', id: 0 },
        ],
      }),
    ).toThrow(expect.objectContaining({ code: 'conf_invalid' }))
  })

  test('ends Raft joint consensus automatically, even after a leader change', () => {
    const one = new One({ conf: { voters: [1, 2, 3], learners: [4] } })
    one.lead(2)
    one.step({ type: 'appendReply', from: 2, index: 2 })
    one.node.proposeConf({
      changes: [
        { type: 'voter', id: 4 },
        { type: 'remove', id: 3 },
      ],
    })
    one.drain()
    one.step({ type: 'appendReply', from: 2, index: 3 })
    expect(one.node.conf).toMatchObject({ voters: [1, 2, 4], votersOutgoing: [1, 2, 3] })
    expect(one.store.lastIndex()).toBe(4) // Entry 4 leaves the joint configuration.
    one.step({ type: 'appendReply', from: 3, index: 4 })
    expect(one.node.conf.votersOutgoing).not.toEqual([]) // 1 and 3 are not a majority of the new voters.
    one.step({ type: 'appendReply', from: 4, index: 4 })
    expect(one.node.conf).toMatchObject({ voters: [1, 2, 4], votersOutgoing: [] })

    const successor = new One({ conf: { voters: [1, 2], votersOutgoing: [1, 3], autoLeave: true } })
    successor.lead(2, 3)
    for (const from of [2, 3]) successor.step({ type: 'appendReply', from, index: 2 })
    for (const from of [2, 3]) successor.step({ type: 'appendReply', from, index: 3 })
    expect(successor.node.conf).toMatchObject({ voters: [1, 2], votersOutgoing: [] })
  })

  test('ends Raft joint consensus after a failed leadership transfer', () => {
    const one = new One({ conf: { voters: [1, 2, 3], learners: [4] } })
    one.lead(2)
    one.step({ type: 'appendReply', from: 2, index: 2 })
    one.node.proposeConf({
      changes: [
        { type: 'voter', id: 4 },
        { type: 'remove', id: 3 },
      ],
    })
    one.drain()
    one.node.transferTo(2)
    for (const from of [2, 4]) one.step({ type: 'appendReply', from, index: 3 })
    expect(one.node.conf.votersOutgoing).toEqual([1, 2, 3])
    // The target does not take over and no other proposal arrives, so the leader must retry on its own.
    for (let i = 0; i < TICKS; i++) {
      one.tick()
      for (const from of [2, 4]) one.step({ type: 'heartbeatReply', from })
    }
    for (const from of [2, 4]) one.step({ type: 'appendReply', from, index: 4 })
    expect(one.node.conf).toMatchObject({ voters: [1, 2, 4], votersOutgoing: [] })
  })

  test('a restarted Raft node uses a logged membership change only after applying that entry', () => {
    const one = new One()
    one.lead(2)
    one.step({ type: 'appendReply', from: 2, index: 2 })
    one.node.proposeConf(add(4))
    one.drain()
    one.step({ type: 'appendReply', from: 2, index: 3 })
    const store = one.store.crashed()
    expect(store.lastIndex()).toBe(3)
    expect(new One({ store, config: { applied: 3 } }).node.conf.learners).toEqual([4])
    const replayed = new One({ store, config: { applied: 2 } })
    expect(replayed.node.conf.learners).toEqual([])
    replayed.step({ ...blankAppend, term: 2, prevIndex: 3, prevTerm: 2, commit: 3 })
    expect(replayed.node.conf.learners).toEqual([4])
  })

  test('a Raft leader that is removed from the cluster sends its commit index and steps down', () => {
    const one = new One()
    one.lead(2)
    for (const from of [2, 3]) one.step({ type: 'appendReply', from, index: 2 })
    one.node.proposeConf({ changes: [{ type: 'remove', id: 1 }] })
    one.drain()
    const out = one.step({ type: 'appendReply', from: 2, index: 3 })
    expect(texts(out)).toContain('1->2 append term=2 prev=2/3 commit=3 []')
    expect(one.node.role).toBe('follower')
    expect(one.tick(5 * TICKS)).toEqual([])
  })

  test('a Raft candidate learns that a member was removed when that member refuses its vote', () => {
    // Member 1 knows that its removal (entry 3) is committed, and has one more entry than the candidate.
    const removed = new One({
      conf: { voters: [2] },
      terms: [2, 2, 2],
      hard: { commit: 3 },
      config: { applied: 3 },
    })
    const change = {
      ...entry(3, 2),
      kind: 'config' as const,
      data: encodeConfChange({ changes: [{ type: 'remove', id: 1 }] }),
    }
    const candidate = new One({ id: 2, conf: { voters: [1, 2] } })
    candidate.node.step({ ...blankAppend, from: 1, to: 2, term: 2, entries: [entry(2, 2), change] })
    candidate.drain()
    const [request] = only(candidate.tick(TICKS), 'preVote')
    removed.node.step(request as Message)
    const [refusal] = removed.drain()
    expect(refusal).toMatchObject({ granted: false, commit: 3, commitTerm: 2 })
    candidate.node.step(refusal as Message)
    candidate.drain()
    expect(candidate.node.conf.voters).toEqual([2])
    candidate.tick(2 * TICKS)
    expect(candidate.node.role).toBe('leader')
  })
})
