import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { RaftLog } from './log.ts'
import { MemoryStore } from '../storage/memory-store.ts'
import { entry } from '../testing/one.ts'
import { EMPTY_CONF, type Entry, type Term } from './types.ts'

/** Creates a log with these terms from index 2. The first `stored` entries are stable. */
function make(terms: readonly Term[], stored = terms.length): RaftLog {
  const store = new MemoryStore({ ...EMPTY_CONF, voters: [1] })
  const all = terms.map((term, i) => entry(i + 2, term))
  store.appendNow(all.slice(0, stored), undefined, true)
  const log = new RaftLog(store, 1 << 20)
  log.append(all.slice(stored))
  return log
}
const terms = (log: RaftLog) => log.slice(2, log.lastIndex + 1, Infinity).map((e) => e.term)

test.each([
  // Columns: the candidate's last index and term, and whether it is up to date. Our log ends at index 4, term 3.
  [5, 3, true],
  [4, 3, true],
  [3, 3, false],
  [2, 4, true], // The term is compared before the length.
  [9, 2, false],
])('checks whether a Raft log with last index %d and term %d is up to date', (index, term, upToDate) => {
  expect(make([2, 3, 3]).isUpToDate(index, term)).toBe(upToDate)
})

describe('appending on a follower', () => {
  test.each([
    ['no entries', 4, 3, [], 4, [2, 3, 3]],
    ['new entries', 4, 3, [entry(5, 3)], 5, [2, 3, 3, 3]],
    ['duplicate entries', 2, 2, [entry(3, 3)], 3, [2, 3, 3]], // Later entries stay, as they may be committed.
    ['a conflict in the first entry', 2, 2, [entry(3, 4)], 3, [2, 4]],
    ['a conflict in a later entry', 2, 2, [entry(3, 3), entry(4, 5), entry(5, 5)], 5, [2, 3, 5, 5]],
    ['a mismatched previous term', 4, 2, [entry(5, 5)], undefined, [2, 3, 3]],
    ['a previous index beyond the log', 7, 3, [], undefined, [2, 3, 3]],
  ])(
    'a Raft follower handles an AppendEntries request with %s',
    (_, prevIndex, prevTerm, entries: Entry[], last, after) => {
      for (const stored of [0, 1, 3]) {
        const log = make([2, 3, 3], stored)
        expect(log.maybeAppend(prevIndex, prevTerm, entries, 0)).toBe(last)
        expect(terms(log)).toEqual(after)
      }
    },
  )

  test("a Raft follower commits only entries that are known to match the leader's log", () => {
    const log = make([2, 3, 3])
    log.maybeAppend(2, 2, [], 4)
    expect(log.committed).toBe(2)
    log.maybeAppend(2, 2, [entry(3, 3)], 9)
    expect(log.committed).toBe(3)
  })

  test('the Raft log refuses to overwrite a committed entry or to commit past its last entry', () => {
    const log = make([2, 3, 3])
    log.commitTo(3)
    expect(() => log.maybeAppend(2, 2, [entry(3, 4)], 0)).toThrow(/committed/)
    expect(() => log.commitTo(9)).toThrow(/truncated or lost/)
  })
})

describe('log persistence', () => {
  test('does not queue the same Raft entry for a disk write twice', () => {
    const log = make([], 0)
    log.append([entry(2, 1), entry(3, 1)])
    expect(log.nextUnstable().entries.map((e) => e.index)).toEqual([2, 3])
    log.acceptUnstable()
    log.append([entry(4, 1)])
    expect(log.nextUnstable().entries.map((e) => e.index)).toEqual([4])
    log.append([entry(3, 2)])
    expect(log.nextUnstable().entries.map((e) => `${e.term}/${e.index}`)).toEqual(['2/3'])
  })

  test('does not treat a new Raft entry as saved when only the entry it replaced was written', () => {
    const log = make([], 0)
    log.append([entry(2, 1), entry(3, 1)])
    log.acceptUnstable()
    log.append([entry(3, 2)]) // Entry 1/3 is still being written.
    log.commitTo(3)
    log.stableTo(3, 1)
    expect(log.nextCommitted()).toEqual([]) // Entry 2/3 is not on disk.
  })

  test('does not write a Raft entry again if it was replaced and restored during its write', () => {
    const log = make([], 0)
    log.append([entry(2, 1), entry(3, 1)])
    log.acceptUnstable() // 1/2 and 1/3 are being written
    log.append([entry(3, 2), entry(4, 2)])
    log.append([entry(3, 1), entry(4, 3)])
    log.stableTo(3, 1)
    expect(log.nextUnstable().entries.map((e) => `${e.term}/${e.index}`)).toEqual(['3/4'])
  })

  test('applies Raft entries only after they are on disk, in batches of limited size', () => {
    const store = new MemoryStore({ ...EMPTY_CONF, voters: [1] })
    const log = new RaftLog(store, 100)
    const entries = [2, 3, 4].map((i) => entry(i, 1, 'x'.repeat(40)))
    log.append(entries)
    log.commitTo(4)
    expect(log.hasNextCommitted).toBe(false)
    store.appendNow(entries, undefined, true)
    log.stableTo(4, 1)
    expect(log.nextCommitted().map((e) => e.index)).toEqual([2])
    log.acceptApplying(log.nextCommitted())
    expect(log.hasNextCommitted).toBe(false) // 56 bytes are being applied; the next entry would make 112.
    log.appliedTo(2)
    expect(log.nextCommitted().map((e) => e.index)).toEqual([3])
  })
})

test('skips whole Raft terms when searching for the point where two logs differ', () => {
  // These are the two examples of etcd's stepLeader, shifted by the bootstrap entry.
  const leader = make([3, 3, 3, 5, 5, 5, 5, 5])
  expect(leader.findConflict(6, 2)).toEqual({ index: 1, term: 1 })
  const follower = make([3, 3, 4, 4, 5, 5, 5, 6])
  expect(follower.findConflict(8, 3)).toEqual({ index: 3, term: 3 })
})

test("preserves Raft's Log Matching property when random entries are appended", async () => {
  const logTerms = fc.array(fc.nat(2), { maxLength: 12 }).map((steps) => {
    let t = 1
    return steps.map((s) => (t += s))
  })
  await fc.assert(
    fc.property(logTerms, logTerms, fc.nat(12), fc.nat(12), (mine, theirs, from, count) => {
      // In one cluster, an equal index and term imply equal prefixes, so the logs must differ after their shared
      // prefix.
      const common = mine.findIndex((t, i) => t !== theirs[i])
      const shared = common < 0 ? Math.min(mine.length, theirs.length) : common
      const apart = theirs.map((t, i) => (i < shared ? t : t + 100))
      const log = make(mine, Math.floor(mine.length / 2))
      const leader = make(apart)
      const prev = 1 + Math.min(from, apart.length)
      const sent = leader.entries(prev + 1, Infinity)?.slice(0, count) ?? []
      const last = log.maybeAppend(prev, leader.term(prev) as Term, sent, 0)
      if (prev - 1 > shared) expect(last).toBeUndefined()
      else {
        expect(last).toBe(prev + sent.length)
        for (let i = 1; i <= (last as number); i++) expect(log.term(i)).toBe(leader.term(i))
      }
    }),
  )
})
