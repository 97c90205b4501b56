import { isJoint } from '../../raft/core/confchange.ts'
import type { NodeId } from '../../raft/core/types.ts'
import type { Machine } from './machine.ts'
import type { Target } from './target.ts'
import type { Rng } from '../../raft/testing/rng.ts'

/** The part of the nemesis that these faults use. */
interface Nemesis {
  readonly t: Target
  readonly rng: Rng
  readonly over: boolean
  later(ms: number, f: () => void): void
  crash(m: Machine, powerCut: boolean): void
}

/** The minimum number of voters. */
const MIN_VOTERS = 3

interface Sides {
  /** A majority of the voters that remain after two removals, including the leader. */
  readonly near: readonly NodeId[]
  /** The other voters. They are a majority of the current voters if the total is odd. */
  readonly far: readonly NodeId[]
}

function sides(n: Nemesis, leader: Machine): Sides | undefined {
  const { conf } = leader
  if (!conf || isJoint(conf) || conf.voters.length < MIN_VOTERS + 2 || !conf.voters.includes(leader.id))
    return undefined
  // Removing healthy members could leave a majority of damaged ones.
  if (conf.voters.some((id) => n.t.machines.get(id)?.doomed !== false)) return undefined
  const others = conf.voters.filter((id) => id !== leader.id)
  const near = [leader.id]
  for (let i = (conf.voters.length - 2) >> 1; i > 0; i--)
    near.push(...others.splice(n.rng.int(others.length), 1))
  return { near, far: others }
}

/** Drops messages from the near side to the far side, but not the reverse. */
function cutNearToFar(n: Nemesis, { near, far }: Sides): void {
  const { network } = n.t
  n.later(n.rng.between(0, 40), () => {
    for (const a of near) for (const b of far) network.cut(a, b)
  })
  n.later(n.rng.between(3000, 8000), () => network.heal())
}

/**
 * Requests two removals at once, then partitions the cluster. If both were pending together, the near side would have a
 * quorum in the third configuration and the far side in the first.
 */
export function twoChanges(n: Nemesis): boolean {
  const { operator } = n.t
  const leader = operator.leader()
  const split = leader && sides(n, leader)
  if (!split || !operator.idle) return false
  operator.ask(
    leader,
    split.far.slice(0, 2).map((id) => [{ type: 'remove', id }]),
  )
  cutNearToFar(n, split)
  return true
}

/** Kills a leader during its own removal, and immediately requests another removal from the next leader. */
export function changeAtElection(n: Nemesis): boolean {
  const { operator } = n.t
  const first = operator.leader()
  if (!first || !sides(n, first) || !operator.idle) return false
  operator.ask(first, [[{ type: 'remove', id: first.id }]])
  n.later(n.rng.between(1, 30), () => {
    if (first.state === 'up') n.crash(first, false)
    atNextLeader(n, first, (leader) => {
      const split = sides(n, leader)
      const other = split?.far.find((id) => id !== first.id)
      if (!split?.far.includes(first.id) || other === undefined) return
      operator.ask(leader, [[{ type: 'remove', id: other }]])
      cutNearToFar(n, split)
    })
  })
  return true
}

function atNextLeader(n: Nemesis, before: Machine, f: (leader: Machine) => void): void {
  const end = n.t.world.now + 5000
  const poll = () => {
    const leader = n.t.operator.leader()
    if (leader && leader !== before) f(leader)
    else if (n.t.world.now < end && !n.over) n.later(1, poll)
  }
  poll()
}
