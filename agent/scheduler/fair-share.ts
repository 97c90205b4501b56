import { wholeGpusAsked } from '../state/quotas/prices.ts'
import { sharesOf, weightOf } from '../state/quotas/fair-share.ts'
import { billOf, sharersOf } from '../state/quotas/billing.ts'
import type { State } from '../state/state.ts'
import type { Gang } from './gang.ts'
import type { Lanes } from './lanes.ts'
import { mayStartOverdue } from './overdue.ts'
import type { Charge, Shares } from './fair-share-queue.ts'

/** Returns the fair-share usage of the users and teams with pending workloads. */
export function shareTable(state: State, lanes: Lanes, now: number): Shares {
  const shares = sharesOf(state, now)
  const known = new Map<string, number>()
  const of = (subject: string) => {
    const before = known.get(subject) ?? shares(subject)
    known.set(subject, before)
    return before
  }
  // Computed lazily, because only workloads that have waited for days need it.
  let overserved: Shares['overserved'] | undefined
  return {
    of,
    overserved: (team, user) => (overserved ??= overservedAmong(lanes, of))(team, user),
    mayStartOverdue: (user, createdAt) => mayStartOverdue(state.shares.get(user)?.overdue, createdAt, now),
  }
}

function overservedAmong(lanes: Lanes, of: Shares['of']): Shares['overserved'] {
  const usersOf = new Map<string, Set<string>>()
  for (const { team, user } of lanes.byKey.values())
    usersOf.set(team, (usersOf.get(team) ?? new Set<string>()).add(user))
  const teamsDue = mostDue([...usersOf.keys()].map(of))
  // Users are compared only within their team, because a team with a larger weight is entitled to more.
  const usersDue = new Map([...usersOf].map(([team, users]) => [team, mostDue([...users].map(of))]))
  return (team, user) => of(team) > teamsDue || of(user) > (usersDue.get(team) ?? Infinity)
}

/** Returns the mean plus a 2% tolerance. Usage is divided by weight, so fair shares are all equal. */
const mostDue = (shares: readonly number[]): number =>
  (1.02 * shares.reduce((sum, share) => sum + share, 0)) / shares.length

/** A placement is charged for this run time in advance, so that one subject does not get all free capacity. */
const chargedSeconds = 3600

export function chargesFor(state: State, { workload, tasks }: Gang): Charge[] {
  const bills = tasks.map((task) => billOf({ ...task, whole_gpus: wholeGpusAsked(state, task) }))
  const bill = bills.reduce((sum, one) => sum + one, 0) * chargedSeconds
  return sharersOf(workload).map((subject) => ({ subject, share: bill / weightOf(state, subject) }))
}
