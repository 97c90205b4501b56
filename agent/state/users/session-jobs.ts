// Holds the jobs that a session submits to the limits of its login.
import { ProblemError } from '../../../contract/index.ts'
import type { SessionLimits } from '../../../contract/api/session-login.ts'
import { resourceId } from '../../../contract/kinds/define.ts'
import { resourceOf } from '../core/references.ts'
import { checkContainer } from '../settings/policy.ts'
import { deniedToSession, isPrivateSession } from './session-login.ts'
import type { State, WorkloadRow } from '../state.ts'
import { credentialsFor, loginFor, readableStorage } from '../storage/storages.ts'
import { tokenId } from './token-trail.ts'
import type { Transaction } from '../core/transaction.ts'

type Job = Pick<WorkloadRow, 'owner' | 'spec'>

/** Gives a new session its login, if it is private. */
export function grantLogin(tx: Transaction, id: string): void {
  const row = tx.getOrThrow('workloads', id, 'session')
  const { token } = tx.credentials
  if (!token || !isPrivateSession(row)) return
  const starter = tx.state.tokens.find((one, sha256) => tokenId(sha256, one) === token)
  if (starter?.user !== row.owner) return
  const { scopes, kind, expires_at } = starter
  const limits: SessionLimits = {
    id,
    secrets: secretUsesOf(tx.state, row),
    ...(row.spec.call_endpoints && { call_endpoints: true }),
  }
  const login = { token, limits, ...(scopes && { scopes }), ...(kind === 'api' && { expires_at }) }
  tx.put('workloads', id, { ...row, login })
}

/** Returns the secrets that a spec needs now, in the form of `SessionLimits.secrets`. */
function secretUsesOf(state: State, { owner, spec }: Job): string[] {
  const { secrets = [], storages = [], datasets = [] } = spec
  function idsFor({ storage, url }: { storage?: string | undefined; url?: string | undefined }): string[] {
    const server = storage && resourceOf(state, 'storage', storage)?.spec.url
    const secret = server ? credentialsFor(state, owner, server) : url && loginFor(state, owner, url)
    return secret ? [secret.id] : []
  }
  return [
    ...secrets.map(({ name, ticket }) => resourceId(owner, name) + (ticket ? '#ticket' : '')),
    ...storages.flatMap(idsFor),
    ...datasets.flatMap(idsFor).map((id) => `${id}#dataset`),
  ]
}

/** Throws ProblemError `forbidden` unless the session was given a secret's value, or the same use of it. */
export function checkSessionSecret({ id, secrets }: SessionLimits, use: string): void {
  const [secret = use] = use.split('#')
  if (secrets.includes(use) || secrets.includes(secret)) return
  throw new ProblemError(
    'forbidden',
    `Permission denied: session ${id} was not given the secret ${secret}.`,
    {
      hint: `Start the session with \`--secret ${secret}\`, or do this from the console or your own computer.`,
    },
  )
}

/** Like `checkSessionSecret`, for all secrets of a job, including those of its storages and datasets. */
export function checkSessionSecrets(state: State, limits: SessionLimits, job: Job): void {
  for (const use of secretUsesOf(state, job)) checkSessionSecret(limits, use)
}

/** Throws ProblemError if a resolved spec needs more than a session's login has. Without limits, it does nothing. */
export function checkSessionJob(state: State, limits: SessionLimits | undefined, job: Job): void {
  if (!limits) return
  const { owner, spec } = job
  if (spec.interactive) throw deniedToSession('start an interactive job')
  if (spec.call_endpoints && !limits.call_endpoints) throw deniedToSession('let a job call endpoints')
  checkSessionSecrets(state, limits, job)
  const lowered = withUserAsMember(state, owner)
  checkContainer(lowered, spec, owner)
  for (const { storage } of [...(spec.storages ?? []), ...(spec.datasets ?? [])])
    if (storage) readableStorage(lowered, owner, storage)
}

/** Returns a state in which a user is no admin, for the checks that look up a role by the user's name. */
export function withUserAsMember(state: State, name: string): State {
  const user = state.users.get(name)
  if (user?.role !== 'admin') return state
  return { ...state, users: state.users.set(name, { ...user, role: 'member' }) }
}

/** Returns the state by which a node judges a workload's owner. An environment's build is the same whoever starts it. */
export const stateForOwner = (state: State, { owner, from_session, build }: WorkloadRow): State =>
  from_session && !build?.environment ? withUserAsMember(state, owner) : state
