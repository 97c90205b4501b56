import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { Inflights, Progress } from './progress.ts'

const make = (match: number, next: number, window = 256): Progress => {
  const pr = new Progress(next, false, new Inflights(window, 1 << 20))
  pr.match = match
  return pr
}

describe('the in-flight window', () => {
  test('limits the number and total size of unacknowledged Raft messages', () => {
    const byCount = new Inflights(3, 1000)
    for (const i of [1, 2, 3]) byCount.add(i, 10)
    expect(byCount.full).toBe(true)
    byCount.freeTo(2)
    expect([byCount.full, byCount.count]).toEqual([false, 1])

    const byBytes = new Inflights(100, 25)
    byBytes.add(1, 20)
    expect(byBytes.full).toBe(false)
    byBytes.add(2, 20) // The last message may exceed the limit, or a large one could never be sent.
    expect(byBytes.full).toBe(true)
    expect(() => byBytes.add(3, 1)).toThrow(/full/)
    byBytes.freeTo(1)
    expect(byBytes.full).toBe(false)
    byBytes.reset() // This must reset the byte count too, or replication stalls forever.
    byBytes.add(4, 24)
    expect([byBytes.full, byBytes.count]).toEqual([false, 1])
  })
})

describe('follower progress states', () => {
  test("sends one Raft append at a time while a follower's log position is unknown", () => {
    const pr = make(0, 5)
    pr.sentAppend(0, 0, 0)
    expect(pr.blocked).toBe(false) // An empty append does not count.
    pr.sentAppend(1, 10, 0)
    expect([pr.blocked, pr.next]).toEqual([true, 5])
    expect(pr.acked(5)).toBe(true)
    expect([pr.blocked, pr.match, pr.next]).toEqual([false, 5, 6])
  })

  test('sends Raft appends without waiting for replies, up to a limit', () => {
    const pr = make(4, 5, 2)
    pr.becomeReplicate()
    pr.sentAppend(3, 30, 4)
    expect([pr.next, pr.blocked]).toEqual([8, false])
    pr.sentAppend(2, 20, 4)
    expect([pr.next, pr.blocked]).toEqual([10, true])
    pr.unreachable()
    expect([pr.state, pr.next, pr.blocked, pr.inflights.count]).toEqual(['probe', 5, false, 0])
  })

  test('pauses Raft replication to a follower during a snapshot transfer', () => {
    const pr = make(4, 5)
    pr.becomeSnapshot(20)
    expect([pr.blocked, pr.next]).toEqual([true, 21])
    expect(() => pr.sentAppend(1, 1, 1)).toThrow(/snapshot/)
    pr.snapshotDelivered()
    expect([pr.state, pr.next, pr.blocked]).toEqual(['probe', 21, true])

    const failed = make(4, 5)
    failed.becomeSnapshot(20)
    failed.snapshotFailed()
    expect([failed.state, failed.next, failed.blocked]).toEqual(['probe', 5, true])
  })

  test.each([
    // Columns: state, match, next, rejected index, hint, whether the rejection counts, and the new next index.
    ['replicate', 5, 10, 5, 5, false, 10],
    ['replicate', 5, 10, 4, 4, false, 10],
    ['replicate', 5, 10, 9, 9, true, 6],
    ['probe', 0, 10, 8, 8, false, 10], // This does not answer the outstanding probe.
    ['probe', 0, 10, 9, 9, true, 9],
    ['probe', 0, 10, 9, 2, true, 3],
    ['probe', 0, 2, 1, 0, true, 1],
    ['probe', 4, 10, 9, 2, true, 5], // The next index stays above the match index.
  ] as const)(
    'picks the next Raft entry after a rejection (state=%s match=%d next=%d rejected=%d hint=%d)',
    (state, match, next, rejected, hint, useful, after) => {
      const pr = make(match, next)
      if (state === 'replicate') {
        pr.becomeReplicate()
        pr.sentAppend(next - match - 1, 1, 0)
      }
      expect(pr.rejected(rejected, hint)).toBe(useful)
      expect(pr.next).toBe(after)
    },
  )

  test('sends a new Raft commit index only if the follower can commit more entries', () => {
    const pr = make(4, 5)
    pr.becomeReplicate()
    pr.sentAppend(3, 1, 4)
    expect(pr.canBumpCommit(4)).toBe(false)
    expect(pr.canBumpCommit(6)).toBe(true)
    pr.sentHeartbeat(7)
    expect(pr.canBumpCommit(9)).toBe(false) // The follower has no entry beyond 7.
  })
})

test("a Raft follower's acknowledged log position (match index) never decreases", async () => {
  const index = fc.nat(30)
  const event = fc.oneof(
    fc.record({ kind: fc.constant('ack' as const), index }),
    fc.record({ kind: fc.constant('reject' as const), index, hint: index }),
    fc.record({ kind: fc.constantFrom('probe', 'replicate', 'unreachable', 'delivered', 'failed', 'send') }),
    fc.record({ kind: fc.constant('snapshot' as const), index }),
  )
  await fc.assert(
    fc.property(fc.array(event, { maxLength: 60 }), (events) => {
      const pr = make(0, 1, 3)
      let match = 0
      for (const e of events) {
        if (e.kind === 'ack' && 'index' in e) pr.acked(e.index)
        else if (e.kind === 'reject' && 'hint' in e) pr.rejected(e.index, e.hint)
        else if (e.kind === 'snapshot' && 'index' in e) {
          if (e.index > pr.match) pr.becomeSnapshot(e.index)
        } else if (e.kind === 'probe') pr.becomeProbe()
        else if (e.kind === 'replicate') pr.becomeReplicate()
        else if (e.kind === 'unreachable') pr.unreachable()
        else if (e.kind === 'delivered' && pr.state === 'snapshot') pr.snapshotDelivered()
        else if (e.kind === 'failed' && pr.state === 'snapshot') pr.snapshotFailed()
        else if (e.kind === 'send' && !pr.blocked) pr.sentAppend(1, 1, 0)
        expect(pr.match).toBeGreaterThanOrEqual(match)
        expect(pr.next).toBeGreaterThan(pr.match)
        expect(pr.inflights.count).toBeLessThanOrEqual(3)
        match = pr.match
      }
    }),
  )
})
