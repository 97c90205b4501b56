import {
  type Action,
  type Actor,
  failedWith,
  levelOf,
  type LoginReply,
  permits,
  ProblemError,
  type User,
} from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { sha256Of } from '../../pki/crypto/seal.ts'
import type { State, UserRow } from '../../state/state.ts'
import { stateWith } from '../workloads/archive.ts'
import { targetOf, type ObjectRef, authorize } from '../access/authorize.ts'
import { TokenReader } from '../access/actors.ts'
import { readMirrorKey } from '../access/mirror-key.ts'
import { ownerOf } from '../access/user-slots.ts'
import { BackOff, RateLimited } from '../access/back-off.ts'
import type { ServiceDeps } from '../context.ts'
import type { Directories } from './directories.ts'
import { admit, type Origin, logInAs } from './login.ts'
import type { TokenUse } from '../access/token-use.ts'
import { userView } from './users.ts'
import { sessionLoginEnded } from '../../state/users/session-login.ts'
import { sessionTokenPrefix } from '../../../contract/api/session-login.ts'

/** Each password check takes tens of MiB and milliseconds, so a flood of logins could exhaust the agent. */
const mostChecks = 8
/** A node without a leader does not learn of revoked tokens. This is long enough for a weekend with a holiday. */
const isolatedLoginHours = 96

export type AccountService = ReturnType<typeof createAccount>

export function createAccount(deps: ServiceDeps, use: TokenUse, directories: Directories) {
  const { cluster, now = Date.now } = deps
  const backOff = new BackOff(now)
  const passwords = checker(deps, backOff)
  const trustsUsers = () => (deps.isolatedMs?.() ?? 0) < isolatedLoginHours * 3600_000
  const tokens = new TokenReader(now, (sha256) => use.used(sha256), trustsUsers)
  return {
    async logIn({ user, password }: { user: string; password: string }, origin: Origin): Promise<LoginReply> {
      backOff.check(user, origin.address, () => hasComeFrom(cluster.state(), user, origin.address))
      await cluster.barrier()
      const verified = await directories.check(user, password).catch((error: unknown) => {
        if (failedWith(error, 'bad_credentials')) backOff.failed(user, origin.address)
        throw error
      })
      if (verified) {
        backOff.succeeded(user, origin.address)
        return admit(cluster, verified.provider, verified.externalUser, { origin, now: now() })
      }
      await passwords.check(user, password, origin.address)
      return logInAs(cluster, user, origin, now())
    },
    async logOut(actor: Actor, token: string): Promise<void> {
      authorize(actor, 'self:read')
      if (actor.kind !== 'user')
        throw new ProblemError('forbidden', 'Permission denied: only users can log out.')
      await cluster.propose({ type: 'token.delete', sha256: sha256Of(token), logout: true }, actor)
    },
    /** Changes the actor's own password. `token` is the token of this request, which stays valid. */
    async changePassword(
      actor: Actor,
      change: { old: string; new: string },
      token: string,
      { address }: Origin,
    ): Promise<void> {
      const name = userWithPassword(actor)
      backOff.check(name, address)
      await cluster.barrier()
      const { source } = await passwords.check(name, change.old, address)
      if (source !== undefined)
        throw new ProblemError('conflict', `Your password is managed by ${source}. Change it there.`)
      if (change.new.normalize('NFC') === change.old.normalize('NFC')) throw samePassword
      const password_hash = await passwords.hash(change.new)
      const keep = sha256Of(token)
      await cluster.propose({ type: 'user.password', name, password_hash, must_change: false, keep }, actor)
    },
    me(actor: Actor): User {
      authorize(actor, 'self:read')
      const state = cluster.state()
      const row = actor.kind === 'user' ? state.users.get(actor.name) : undefined
      if (!row) throw new ProblemError('forbidden', 'Permission denied: only users have an account.')
      return userView(
        state,
        actor.kind === 'user' && actor.session ? { ...row, role: actor.role } : row,
        true,
      )
    },
    async mayI(actor: Actor, action: Action, object?: ObjectRef): Promise<{ allowed: boolean }> {
      authorize(actor, 'self:read')
      if (object) {
        const target = targetOf(await stateWith(cluster, [object.id]), object, actor)
        // An action that ignores its object must not reveal that a private one exists.
        const isHidden =
          target &&
          object.kind !== 'team' &&
          !permits(actor, `${object.kind}:read`, target) &&
          (actor.kind !== 'user' || levelOf(actor, target) === null)
        return { allowed: target !== undefined && !isHidden && permits(actor, action, target) }
      }
      const own = actor.kind === 'task' ? { workload: actor.workload } : {}
      return { allowed: permits(actor, action, own) }
    },
    /**
     * Returns the actor for a bearer token or cookie. Throws ProblemError `unauthenticated`, or `no_leader` if it cannot
     * be checked.
     */
    actorOf: (token: string) => actorOf(cluster, tokens, token, trustsUsers),
    /**
     * Returns the task that has this key of `mirrorKeyOf`. Only the mirror may accept it. Rejects with ProblemError
     * `unauthenticated`. No leader is needed, because a task starts only when its agent's state has its token.
     */
    actorOfMirrorKey(key: string): Promise<Actor> {
      const actor = readMirrorKey(cluster.state(), key)
      return actor
        ? Promise.resolve(actor)
        : Promise.reject(
            new ProblemError('unauthenticated', 'The mirror key is invalid, or its task has ended.'),
          )
    },
    isValidMirrorKey: (key: string): boolean => !!readMirrorKey(cluster.state(), key),
    /**
     * Returns the token's actor from the local state, or undefined if it is no longer valid. Long streams call this
     * periodically.
     */
    stillThere: (token: string) => tokens.read(cluster.state(), token),
    ownerOf: (actor: Actor) => ownerOf(cluster.state(), actor),
  }
}

/** Failed logins from other addresses must not lock a user out of a known address. */
const hasComeFrom = ({ tokens }: State, user: string, address: string): boolean =>
  tokens.some((token) => token.user === user && token.address === address)

async function actorOf(
  cluster: Cluster,
  tokens: TokenReader,
  token: string,
  trustsUsers: () => boolean,
): Promise<Actor> {
  const known = tokens.read(cluster.state(), token)
  if (known) return known
  // The token may have just been created through another agent.
  await cluster.barrier().catch((error: ProblemError) => {
    if (trustsUsers() || !failedWith(error, 'no_leader')) throw error
    // Unlike `unauthenticated`, this code makes clients try other agents and keep their login.
    const why = `This node accepts logins and API tokens for only ${isolatedLoginHours} hours without a leader.`
    throw new ProblemError('no_leader', `${why} ${error.message}`, { hint: error.hint })
  })
  const actor = tokens.read(cluster.state(), token)
  if (!actor && token.startsWith(sessionTokenPrefix)) throw sessionLoginEnded()
  if (!actor) throw new ProblemError('unauthenticated', 'The token is invalid or has expired.')
  return actor
}

/** Verifies and hashes passwords with limited concurrency. */
function checker({ cluster, verifyPassword, hashPassword }: ServiceDeps, backOff: BackOff) {
  let working = 0
  async function bounded<T>(work: () => Promise<T>): Promise<T> {
    if (working >= mostChecks) throw new RateLimited('Too many logins are in progress.', 1)
    working++
    try {
      return await work()
    } finally {
      working--
    }
  }
  return {
    hash: (password: string) => bounded(() => hashPassword(password)),
    /** Returns the user's row. Throws ProblemError `bad_credentials`. */
    async check(user: string, password: string, address: string): Promise<UserRow> {
      const row = cluster.state().users.get(user)
      // An external user has no hash, but the check takes the same time.
      const right = await bounded(() => verifyPassword(password, row?.password_hash || undefined))
      if (!row || !right) {
        backOff.failed(user, address)
        throw new ProblemError('bad_credentials')
      }
      backOff.succeeded(user, address)
      return row
    },
  }
}

/** Returns the user's name. Scoped tokens are rejected, because setting a password would give them full access. */
function userWithPassword(actor: Actor): string {
  authorize(actor, 'self:read')
  if (actor.kind !== 'user')
    throw new ProblemError('forbidden', 'Permission denied: only users have a password.')
  if (actor.scopes)
    throw new ProblemError(
      'forbidden',
      'Permission denied: an API token cannot change its owner’s password.',
      {
        hint: 'Log in with your password, then change it.',
      },
    )
  return actor.name
}

const samePassword = new ProblemError(
  'invalid_request',
  'The new password is the same as the current password.',
  {
    errors: [{ pointer: '/new', message: 'must differ from the current password' }],
  },
)
