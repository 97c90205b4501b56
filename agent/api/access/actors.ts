import { type Actor, holdsResources, type TeamRole, type UserActor } from '../../../contract/index.ts'
import { sha256Of } from '../../pki/crypto/seal.ts'
import { memoize } from '../../state/core/memoize.ts'
import { tokenId } from '../../state/users/token-trail.ts'
import type { State, TaskRow, TokenRow, UserRow } from '../../state/state.ts'
import { hasLogin, sessionActorOf, withinSession } from '../../state/users/session-login.ts'

type Teams = Readonly<Record<string, TeamRole>>

/** Returns the user's role in each team. Every request needs this, so it is cached per version of the teams table. */
export function teamsOf({ teams }: Pick<State, 'teams'>, user: string): Teams | undefined {
  return membershipsOf(teams).get(user)
}

const membershipsOf = memoize((teams: State['teams']): ReadonlyMap<string, Teams> => {
  const rolesByUser = new Map<string, Record<string, TeamRole>>()
  for (const { name, members } of teams.values())
    for (const [user, role] of Object.entries(members)) {
      const own = rolesByUser.get(user)
      if (own) own[name] = role
      else rolesByUser.set(user, { [name]: role })
    }
  return rolesByUser
})

/** Returns the actor for a user's token. */
export function userActorOf(state: State, user: UserRow, token: TokenRow, sha256: string): UserActor {
  const teams = teamsOf(state, user.name)
  // An API token was created by a user who had already changed their one-time password.
  const must_change = user.must_change && token.kind !== 'api'
  return {
    kind: 'user',
    name: user.name,
    role: user.role,
    ...(teams ? { teams } : {}),
    ...(token.scopes ? { scopes: token.scopes } : {}),
    token: tokenId(sha256, token),
    ...(token.via ? { via: token.via } : {}),
    ...(must_change ? { must_change } : {}),
  }
}

/** Refreshes an actor from the current state. Returns the anonymous actor if the user no longer has access. */
export function asOfNow(state: State, actor: Actor): Actor {
  if (actor.kind !== 'user') return actor
  const row = state.users.get(actor.name)
  if (!row || row.disabled) return { kind: 'anonymous' }
  const { teams: _, ...rest } = actor
  const teams = teamsOf(state, actor.name)
  return withinSession({ ...rest, role: row.role, ...(teams ? { teams } : {}) }, actor.session)
}

/** The token is not a field of the actor, because actors are written to the Raft log. */
const bearerTokens = new WeakMap<Actor, string>()

/** Returns the token that `TokenReader` resolved to this very object. The token proves a user's request to other nodes. */
export const bearerTokenOf = (actor: Actor): string | undefined => bearerTokens.get(actor)

/** Resolves tokens to actors. A user token is valid until it expires, and a task token while its attempt runs. */
export class TokenReader {
  readonly #now: () => number
  readonly #used: (sha256: string) => void
  readonly #trustsUsers: () => boolean
  /** Caches task IDs by token digest, to avoid scanning all tasks. A hit is verified against the row. */
  readonly #taskOf = new Map<string, string>()

  /** `trustsUsers` returns whether the state is recent enough to show that a user's token was not revoked. */
  constructor(now: () => number, used: (sha256: string) => void, trustsUsers = () => true) {
    this.#trustsUsers = trustsUsers
    this.#now = now
    this.#used = used
  }

  /** Returns the token's actor, or undefined if the token is not valid in this state. */
  read(state: State, token: string): Actor | undefined {
    const sha256 = sha256Of(token)
    const row = state.tokens.get(sha256)
    if (row) {
      const user = state.users.get(row.user)
      if (!user || user.disabled || Date.parse(row.expires_at) <= this.#now()) return undefined
      if (!this.#trustsUsers()) return undefined
      this.#used(sha256)
      if (row.only === 'monitoring') return { kind: 'monitor' }
      const actor = userActorOf(state, user, row, sha256)
      bearerTokens.set(actor, token)
      return actor
    }
    const task = this.#task(state, sha256)
    if (task && hasLogin(task, sha256)) {
      const actor = this.#trustsUsers() ? sessionActorOf(state, task, this.#now()) : undefined
      if (actor) bearerTokens.set(actor, token)
      return actor
    }
    return task && { kind: 'task', task: task.id, workload: task.workload, attempt: task.attempt }
  }

  #task(state: State, sha256: string): TaskRow | undefined {
    const isIts = (row: TaskRow | undefined) =>
      !!row && ((row.token_sha256 === sha256 && holdsResources(row.state)) || hasLogin(row, sha256))
    const hint = state.tasks.get(this.#taskOf.get(sha256) ?? '')
    if (isIts(hint)) return hint
    const found = state.tasks.find(isIts)
    if (this.#taskOf.size >= 10_000) this.#taskOf.clear()
    if (found) this.#taskOf.set(sha256, found.id)
    return found
  }
}

/** Returns the limits of the session behind an actor, if there is one. */
export const sessionLimitsOf = (actor: Actor) => (actor.kind === 'user' ? actor.session : undefined)

/** Returns the name that owns what the actor creates. */
export const userOf = (actor: Actor): string => (actor.kind === 'user' ? actor.name : actor.kind)
