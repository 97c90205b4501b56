import { settings } from '../../contract/cluster/config.ts'
import { type ConfChange, type ConfChangeItem, type ConfState, type NodeId } from '../../raft/index.ts'

/** A node as the leader sees it when choosing voters. */
export interface Candidate {
  readonly member: NodeId
  /** Whether it is responding and nearly caught up, so that it can vote. */
  readonly ready: boolean
  /** Whether it has been unreachable for long enough to be replaced by a learner. */
  readonly lost: boolean
  /** Whether it is about to be powered off, and should neither lead nor vote. */
  readonly leaving?: boolean
  /** A tie-breaker never leads for long, and votes only if no server can. */
  readonly tieBreaker?: boolean
}

/** The leader's next membership action. */
export type Step = { readonly change: ConfChange } | { readonly handTo: NodeId }

/** Returns the target number of voters: 1 for up to two nodes, then 3, 5 or 7, up to `most`. */
export function wantedVoters(nodes: number, most = settings['max-voters'].default): number {
  return [7, 5, 3].find((count) => count <= Math.min(nodes, most)) ?? 1
}

/**
 * Returns the next membership step, or undefined if none is needed. Nodes join as learners, and are promoted together
 * so that the voter set goes from 1 to 3 without stopping at 2. A lost voter is replaced, never dropped. The set
 * shrinks only when an admin removes a node.
 */
export function nextStep(
  nodes: readonly Candidate[],
  conf: ConfState,
  self: NodeId,
  most?: number,
): Step | undefined {
  if (conf.votersOutgoing.length || !nodes.length) return undefined
  const known = [...conf.voters, ...conf.learners]
  const newcomer = nodes.find(({ member }) => !known.includes(member))
  if (newcomer) return { change: { changes: [{ type: 'learner', id: newcomer.member }] } }
  const voters = nodes.filter(({ member }) => conf.voters.includes(member))
  const spare = nodes
    .filter(({ member, ready, leaving }) => ready && !leaving && conf.learners.includes(member))
    .sort((a, b) => Number(!!a.tieBreaker) - Number(!!b.tieBreaker))
  const here = nodes.find(({ member }) => member === self)
  if (!here) return succession(voters, spare)
  if (here.tieBreaker)
    return succession(
      voters.toSorted((a, b) => Number(!!a.leaving) - Number(!!b.leaving)),
      [],
    )
  if (here.leaving) {
    const others = voters.filter(({ member, leaving }) => member !== self && !leaving)
    // Without a successor, this node remains the leader.
    const heir = succession(others, spare)
    if (heir) return heir
  }
  const removed = known.filter((id) => nodes.every(({ member }) => member !== id))
  const changes = changesOf(wantedVoters(nodes.length, most), voters, spare, removed, self)
  return changes.length ? { change: { changes } } : undefined
}

/** Returns the step that replaces a departing leader: a transfer, or first a promotion if there is no other voter. */
function succession(voters: readonly Candidate[], spare: readonly Candidate[]): Step | undefined {
  const canLead = ({ ready, tieBreaker }: Candidate) => ready && !tieBreaker
  const heir = voters.find(canLead)
  const learner = spare.find(canLead)
  if (heir) return { handTo: heir.member }
  return voters.length || !learner
    ? undefined
    : { change: { changes: [{ type: 'voter', id: learner.member }] } }
}

function changesOf(
  wanted: number,
  voters: readonly Candidate[],
  spare: readonly Candidate[],
  removed: readonly NodeId[],
  self: NodeId,
): ConfChangeItem[] {
  const fit = (each: Candidate) =>
    each.member === self
      ? 3
      : each.ready && !each.leaving
        ? each.tieBreaker
          ? 1.5
          : 2
        : each.lost || each.leaving
          ? 0
          : 1
  const ranked = voters.toSorted((a, b) => fit(b) - fit(a) || a.member - b.member)
  const retained = ranked.slice(0, wanted)
  const missing = wanted - retained.length
  const seats = missing <= spare.length ? missing : 0
  const replaced = retained
    .filter(({ lost, leaving, member }) => (lost || leaving) && member !== self)
    .slice(0, spare.length - seats)
  const next = spare[seats + replaced.length]
  if (next && !next.tieBreaker)
    replaced.push(...retained.filter((each) => each.tieBreaker && !replaced.includes(each)))
  const promoted = spare.slice(0, seats + replaced.length)
  const demoted = [...ranked.slice(wanted), ...replaced]
  const after = [...retained.filter((each) => !replaced.includes(each)), ...promoted]
  const answering = after.filter(({ ready, member }) => ready || member === self)
  // Never enter a configuration without a reachable quorum, because it could not be changed again.
  if (answering.length <= after.length / 2) return []
  return [
    ...promoted.map(({ member }) => ({ type: 'voter' as const, id: member })),
    ...demoted.map(({ member }) => ({ type: 'learner' as const, id: member })),
    ...removed.map((id) => ({ type: 'remove' as const, id })),
  ]
}
