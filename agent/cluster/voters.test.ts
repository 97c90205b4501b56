import { describe, expect, it } from 'vitest'
import type { ConfState } from '../../raft/index.ts'
import { type Candidate, nextStep, wantedVoters } from './voters.ts'

const conf = (voters: number[], learners: number[] = [], votersOutgoing: number[] = []): ConfState => ({
  voters,
  learners,
  votersOutgoing,
  learnersNext: [],
  autoLeave: false,
})
/** Builds one node per character: `r` ready, `b` behind, `l` lost, `-` removed. */
const nodes = (text: string): Candidate[] =>
  [...text].flatMap((kind, at) =>
    kind === '-' ? [] : [{ member: at + 1, ready: kind === 'r', lost: kind === 'l' }],
  )
const change = (text: string) => ({
  change: {
    changes: text.split(' ').map((each) => {
      const type = { '+': 'voter', '~': 'learner', '-': 'remove' }[each[0] ?? '']
      return { type, id: Number(each.slice(1)) }
    }),
  },
})

describe('voters', () => {
  it('chooses 1, 3 or 5 voters depending on the cluster size', () => {
    expect([1, 2, 3, 4, 5, 20].map((nodes) => wantedVoters(nodes))).toEqual([1, 1, 3, 3, 5, 5])
  })

  it('limits the number of Raft voters to a configured maximum of 7 or 3', () => {
    expect([6, 7, 20].map((nodes) => wantedVoters(nodes, 7))).toEqual([5, 7, 7])
    expect(nextStep(nodes('rrrrrrr'), conf([1, 2, 3, 4, 5], [6, 7]), 1, 7)).toEqual(change('+6 +7'))
    expect(nextStep(nodes('rrrrr'), conf([1, 2, 3, 4, 5]), 1, 3)).toEqual(change('~4 ~5'))
  })

  describe('with a tie-breaker as member 3', () => {
    const lab = (text: string, leaving = 0) =>
      nodes(text).map((node) => ({
        ...node,
        tieBreaker: node.member === 3,
        leaving: node.member === leaving,
      }))

    it('gives two servers three voters', () => {
      expect(nextStep(lab('rrr'), conf([1], [2, 3]), 1)).toEqual(change('+2 +3'))
    })

    it('hands leadership from the tie-breaker to a server, and never back', () => {
      expect(nextStep(lab('lrr'), conf([1, 2, 3]), 3)).toEqual({ handTo: 2 })
      expect(nextStep(lab('lrr', 2), conf([1, 2, 3]), 3)).toEqual({ handTo: 2 })
      expect(nextStep(lab('lrr', 2), conf([1, 2, 3]), 2)).toBeUndefined()
    })

    it('never makes the tie-breaker the only voter', () => {
      expect(nextStep(lab('r-r', 1), conf([1], [3]), 1)).toBeUndefined()
      expect(nextStep(lab('-rr'), conf([1, 2, 3]), 1)).toEqual({ handTo: 2 })
    })

    it('replaces the tie-breaker with a third server, and uses it again for a lost voter or a fifth vote', () => {
      expect(nextStep(lab('rrrr'), conf([1, 2, 3], [4]), 1)).toEqual(change('+4 ~3'))
      expect(nextStep(lab('rrrr'), conf([1, 2, 4], [3]), 1)).toBeUndefined()
      expect(nextStep(lab('rlrr'), conf([1, 2, 4], [3]), 1)).toEqual(change('+3 ~2'))
      expect(nextStep(lab('rrrrr'), conf([1, 2, 4], [3, 5]), 1)).toEqual(change('+5 +3'))
    })
  })

  it('adds a new node as a learner', () => {
    expect(nextStep(nodes('rb'), conf([1]), 1)).toEqual(change('~2'))
    expect(nextStep(nodes('rr'), conf([1], [2]), 1)).toBeUndefined()
  })

  it('promotes two Raft learners to voters in one step when both are ready', () => {
    expect(nextStep(nodes('rrb'), conf([1], [2, 3]), 1)).toBeUndefined()
    expect(nextStep(nodes('rrr'), conf([1], [2, 3]), 1)).toEqual(change('+2 +3'))
    expect(nextStep(nodes('rrrrb'), conf([1, 2, 3], [4, 5]), 1)).toBeUndefined()
    expect(nextStep(nodes('rrrrr'), conf([1, 2, 3], [4, 5]), 1)).toEqual(change('+4 +5'))
  })

  it('changes no Raft voters while another change is in progress or no node is registered', () => {
    expect(nextStep(nodes('rr--'), conf([1, 2], [], [1]), 1)).toBeUndefined()
    expect(nextStep([], conf([1]), 1)).toBeUndefined()
  })

  it('does not reduce the number of voters when nodes are unreachable', () => {
    expect(nextStep(nodes('rll'), conf([1, 2, 3]), 1)).toBeUndefined()
    expect(nextStep(nodes('rrlb'), conf([1, 2, 3], [4]), 1)).toBeUndefined()
  })

  it('replaces a lost voter with a ready learner', () => {
    expect(nextStep(nodes('rrlr'), conf([1, 2, 3], [4]), 1)).toEqual(change('+4 ~3'))
    expect(nextStep(nodes('rrrllr'), conf([1, 2, 3, 4, 5], [6]), 1)).toEqual(change('+6 ~4'))
    // A voter that lags or is briefly unreachable is not lost.
    expect(nextStep(nodes('rrbr'), conf([1, 2, 3], [4]), 1)).toBeUndefined()
    // The leader never treats itself as lost.
    expect(nextStep(nodes('lrrr'), conf([1, 2, 3], [4]), 1)).toBeUndefined()
  })

  it('reduces the number of Raft voters when an admin removes a node', () => {
    expect(nextStep(nodes('rr-'), conf([1, 2, 3]), 1)).toEqual(change('~2 -3'))
    expect(nextStep(nodes('rr-'), conf([1, 2, 3]), 2)).toEqual(change('~1 -3'))
    expect(nextStep(nodes('rrrr-'), conf([1, 2, 3, 4, 5]), 2)).toEqual(change('~4 -5'))
    // An unreachable voter is demoted before a healthy one.
    expect(nextStep(nodes('rlrr-'), conf([1, 2, 3, 4, 5]), 1)).toEqual(change('~2 -5'))
  })

  it('promotes the learner when a voter is removed from a four-node cluster', () => {
    expect(nextStep(nodes('rr-r'), conf([1, 2, 3], [4]), 1)).toEqual(change('+4 -3'))
    // A learner that is not ready is promoted later.
    expect(nextStep(nodes('rr-b'), conf([1, 2, 3], [4]), 1)).toEqual(change('-3'))
    expect(nextStep(nodes('rr-r'), conf([1, 2], [4]), 1)).toEqual(change('+4'))
    expect(nextStep(nodes('rrr-'), conf([1, 2, 3], [4]), 1)).toEqual(change('-4'))
  })

  it('postpones a voter change that would lose quorum', () => {
    expect(nextStep(nodes('rbb-'), conf([1, 2, 3, 4]), 1)).toBeUndefined()
  })

  it('transfers Raft leadership before removing the leader from the cluster', () => {
    expect(nextStep(nodes('-br'), conf([1, 2, 3]), 1)).toEqual({ handTo: 3 })
    expect(nextStep(nodes('-r'), conf([1], [2]), 1)).toEqual(change('+2'))
    expect(nextStep(nodes('-r'), conf([1, 2]), 1)).toEqual({ handTo: 2 })
    expect(nextStep(nodes('-r'), conf([1, 2]), 2)).toEqual(change('-1'))
    expect(nextStep(nodes('-b'), conf([1], [2]), 1)).toBeUndefined()
  })

  it('a node that is shutting down hands its Raft leader and voter roles to other nodes', () => {
    const leaving = (text: string, which: number) =>
      nodes(text).map((each) => (each.member === which ? { ...each, leaving: true } : each))
    expect(nextStep(leaving('rrrr', 1), conf([1, 2, 3], [4]), 1)).toEqual({ handTo: 2 })
    expect(nextStep(leaving('rrrr', 1), conf([1, 2, 3], [4]), 2)).toEqual(change('+4 ~1'))
    expect(nextStep(leaving('rrr', 1), conf([1, 2, 3]), 2)).toBeUndefined()
    expect(nextStep(leaving('rrrr', 4), conf([1, 2, 3], [4]), 1)).toBeUndefined()
    // The only voter promotes the learner first.
    expect(nextStep(leaving('rr', 1), conf([1], [2]), 1)).toEqual(change('+2'))
    expect(nextStep(leaving('rr', 1), conf([1, 2]), 2)).toEqual(change('~1'))
    // Without a ready successor, the leader stays.
    expect(nextStep(leaving('rb', 1), conf([1], [2]), 1)).toBeUndefined()
  })
})
