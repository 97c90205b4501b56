import { priorityClasses } from '../../contract/index.ts'
import { Aging, liftAfterMs } from './aging.ts'
import { before, type Entry, type Lane, type Turn } from './lanes.ts'
import { Overdue } from './overdue.ts'

/** Past usage divided by weight. Subjects are `team:NAME` and `user:NAME`. */
export interface Shares {
  readonly of: (subject: string) => number
  /** Whether the team or user has had more than its fair share. Waiting then does not raise its priority. */
  readonly overserved: (team: string, user: string) => boolean
  /** Whether the user's overdue workload with this submission time (ms) may go first. */
  readonly mayStartOverdue: (user: string, createdAt: number) => boolean
}

/** The fair-share usage that a placement adds to a user or team. */
export interface Charge {
  readonly subject: string
  readonly share: number
}

interface Served {
  readonly name: string
  share: number
}
type UserTurns = Served & { turns: Turn[] }
type TeamTurns = Served & { readonly users: Map<string, UserTurns> }

/**
 * Orders pending workloads by priority, then aging, then the fair share of the team, then that of the user, then
 * submission time. After 48 hours of waiting, a workload moves up one priority level. Overdue workloads go first.
 */
export class FairShareQueue {
  readonly #classes: Map<string, TeamTurns>[] = []
  readonly #shares: Shares
  readonly #now: number
  readonly #aging: Aging
  readonly #overdue: Overdue
  /** The usage that this pass has added, by subject. */
  readonly #charged = new Map<string, number>()

  constructor(lanes: Iterable<Lane>, shares: Shares, now: number) {
    this.#shares = shares
    this.#now = now
    const turns: Turn[] = []
    for (const lane of lanes) {
      const head = lane.members[0]
      if (head) turns.push({ lane, at: 0, head })
    }
    for (const turn of turns) this.#enter(turn)
    this.#aging = new Aging(turns, now)
    this.#overdue = new Overdue(turns, shares.mayStartOverdue, now)
  }

  /** Whether the current turn goes first because it is overdue. */
  isOverdue(turn: Turn): boolean {
    return turn === this.#overdue.first
  }

  /** Returns an overdue turn to its place in the usual order. */
  postpone(turn: Turn): void {
    this.#overdue.waive(turn)
  }

  /** Returns the same turn until it is skipped or ended. */
  next(): Turn | undefined {
    if (this.#overdue.first) return this.#overdue.first
    for (let level = priorityClasses.length; level >= 0; level--) {
      const oldest = this.#aging.first(level)
      if (oldest) return oldest
      const teams = this.#classes[level]
      if (!teams?.size) continue
      const user = least(least(teams.values())?.users.values() ?? [])
      return user?.turns.reduce((first, turn) => (before(turn.head, first.head) ? turn : first))
    }
    return undefined
  }

  /** Passes the aging advantage on if it would not help, as when the entry waits for a quota or an unreachable node. */
  waive(turn: Turn): void {
    this.#aging.remove(turn)
    this.#overdue.waive(turn)
  }

  /** Advances to the lane's next entry that does not match `isPassed`. */
  skip(turn: Turn, isPassed?: (entry: Entry) => boolean): void {
    this.#aging.hadTurn(turn)
    this.#overdue.hadTurn(turn)
    const { lane } = turn
    let at = turn.at + 1
    let next = lane.members[at]
    while (next && isPassed?.(next)) next = lane.members[++at]
    if (next && this.#priorityOf(next, lane) === this.#priorityOf(turn.head, lane)) {
      turn.at = at
      turn.head = next
      return
    }
    this.end(turn)
    if (next) this.#enter({ lane, at, head: next })
  }

  /** Removes the rest of the lane from the queue. */
  end(turn: Turn): void {
    this.#aging.hadTurn(turn)
    this.#overdue.hadTurn(turn)
    const teams = this.#classes[this.#priorityOf(turn.head, turn.lane)]
    const team = teams?.get(turn.lane.team)
    const user = team?.users.get(turn.lane.user)
    if (!teams || !team || !user) return
    // The order does not matter, so the last element fills the gap.
    const last = user.turns.pop()
    if (last && last !== turn) user.turns[user.turns.indexOf(turn)] = last
    if (!user.turns.length) team.users.delete(user.name)
    if (!team.users.size) teams.delete(team.name)
  }

  /** Removes the matching lanes. Aging is not updated, so none of them may have waited long. */
  endAll(isOver: (turn: Turn) => boolean): void {
    for (const teams of this.#classes)
      teams?.forEach((team) => {
        team.users.forEach((user) => {
          user.turns = user.turns.filter((turn) => !isOver(turn) || this.#overdue.has(turn))
          if (!user.turns.length) team.users.delete(user.name)
        })
        if (!team.users.size) teams.delete(team.name)
      })
  }

  /** Charges a placement immediately. Otherwise the subject with the lowest usage would get all free capacity. */
  charge({ subject, share }: Charge): void {
    this.#charged.set(subject, (this.#charged.get(subject) ?? 0) + share)
    for (const teams of this.#classes)
      for (const team of teams?.values() ?? []) {
        if (team.name === subject) team.share += share
        const user = team.users.get(subject)
        if (user) user.share += share
      }
  }

  #shareOf(subject: string): number {
    return this.#shares.of(subject) + (this.#charged.get(subject) ?? 0)
  }

  #priorityOf({ waitingSince }: Entry, { team, user, level }: Lane): number {
    const old = this.#now - waitingSince >= liftAfterMs
    return old && !this.#shares.overserved(team, user) ? level + 1 : level
  }

  #enter(turn: Turn): void {
    const { team, user } = turn.lane
    const teams = (this.#classes[this.#priorityOf(turn.head, turn.lane)] ??= new Map<string, TeamTurns>())
    let inTeam = teams.get(team)
    if (!inTeam) teams.set(team, (inTeam = { name: team, share: this.#shareOf(team), users: new Map() }))
    let ofUser = inTeam.users.get(user)
    if (!ofUser) inTeam.users.set(user, (ofUser = { name: user, share: this.#shareOf(user), turns: [] }))
    ofUser.turns.push(turn)
  }
}

function least<T extends Served>(all: Iterable<T>): T | undefined {
  let first: T | undefined
  for (const one of all)
    if (!first || one.share < first.share || (one.share === first.share && one.name < first.name)) first = one
  return first
}
