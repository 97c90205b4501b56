import { isVoter, members } from './confchange.ts'
import type { Campaign, Raft } from './core.ts'
import { fromLeader } from './follower.ts'
import { quorumVote, type VoteResult } from './quorum.ts'
import { NONE, type Index, type Message, type NodeId, type Term, type VoteMessage } from './types.ts'

const replyTo = { vote: 'voteReply', preVote: 'preVoteReply' } as const

export function campaign(r: Raft, kind: Campaign): void {
  if (r.role === 'leader' || !r.promotable) return
  // A committed change that is not applied here yet could mean that this member is no voter any more.
  if (r.log.hasUnappliedConfig()) return
  if (kind === 'transfer') r.handOver()
  const type = kind === 'preVote' ? 'preVote' : 'vote'
  if (type === 'preVote') r.becomePreCandidate()
  else r.becomeCandidate()
  const term = type === 'preVote' ? r.term + 1 : r.term
  const { lastIndex, lastTerm } = r.log
  const known = commitHint(r)
  for (const to of members(r.conf)) {
    if (!isVoter(r.conf, to)) continue
    // This member's own vote counts only once it is durable.
    if (to === r.id) r.send({ type: replyTo[type], to, term, granted: true, ...known })
    else r.send({ type, to, term, lastIndex, lastTerm, transfer: kind === 'transfer', ...known })
  }
}

export function candidateStep(r: Raft, m: Message): void {
  switch (m.type) {
    case 'append':
    case 'heartbeat':
    case 'snapshot':
      // Another member has won the election for this term.
      r.becomeFollower(m.term, m.from)
      fromLeader(r, m)
      break
    case 'voteReply':
    case 'preVoteReply': {
      // A late pre-vote response must not count in the real election.
      if (m.type !== (r.role === 'preCandidate' ? 'preVoteReply' : 'voteReply')) return
      const result = recordVote(r, m.from, m.granted)
      if (result === 'lost') r.becomeFollower(r.term, NONE)
      else if (result === 'won' && r.role === 'preCandidate') campaign(r, 'vote')
      else if (result === 'won') r.becomeLeader()
      break
    }
    default:
      // timeoutNow is also ignored, because a campaign is already running.
      break
  }
}

function recordVote(r: Raft, from: NodeId, granted: boolean): VoteResult {
  // The first answer counts; a duplicate must not change it.
  if (!r.votes.has(from)) r.votes.set(from, granted)
  return quorumVote(r.conf, r.votes)
}

/**
 * Returns whether to ignore a vote request because a leader is alive. Otherwise, a disconnected member could depose
 * that leader (thesis 4.2.3).
 */
export function refusesToHear(r: Raft, m: VoteMessage): boolean {
  return !m.transfer && r.leader !== NONE && r.electionElapsed < r.config.electionTicks * r.patience
}

export function voteStep(r: Raft, m: VoteMessage): void {
  const canVote =
    r.vote === m.from || (r.vote === NONE && r.leader === NONE) || (m.type === 'preVote' && m.term > r.term)
  // Learners vote too: one that was promoted may not know yet, and its vote may be the one that is needed.
  if (!canVote || !r.log.isUpToDate(m.lastIndex, m.lastTerm)) {
    refuseVote(r, m)
    return
  }
  // Respond with the requested term. A pre-candidate would ignore a response with an older term.
  r.send({ type: replyTo[m.type], to: m.from, term: m.term, granted: true, ...commitHint(r) })
  if (m.type === 'vote') {
    r.electionElapsed = 0
    r.vote = m.from
  }
}

/**
 * Rejects a vote request. The response carries this member's term, so that a candidate with an older term catches up.
 */
export function refuseVote(r: Raft, m: VoteMessage): void {
  r.send({ type: replyTo[m.type], to: m.from, granted: false, ...commitHint(r) })
}

function commitHint(r: Raft): { commit: Index; commitTerm: Term } {
  const { committed } = r.log
  return { commit: committed, commitTerm: r.log.term(committed) ?? 0 }
}

/** Advances the commit index to an entry that any member reports as committed, if the local log has the same entry. */
export function learnCommit(r: Raft, index: Index, term: Term): void {
  if (r.role === 'leader' || term === 0 || !r.log.maybeCommit(index, term)) return
  r.traceCommit()
  // Stop campaigning, because the election may be using an outdated configuration.
  if (r.role !== 'follower' && r.log.hasUnappliedConfig()) r.becomeFollower(r.term, NONE)
}
