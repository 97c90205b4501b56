import {
  type Actor,
  faultsOfSecrets,
  type FieldError,
  fileOfSecret,
  isFinal,
  ProblemError,
  realmOf,
  permits,
  type SecretUse,
} from '../../../contract/index.ts'
import type { KeyRing } from '../../pki/crypto/key-ring.ts'
import { sha256Of } from '../../pki/crypto/seal.ts'
import { supervises } from '../scheduling/computes.ts'
import { targetsOf } from '../storage/output-storage.ts'
import { isUpcomingOn } from '../scheduling/prefetch.ts'
import { delegateOf, userActorOf } from './user-ids.ts'
import { kerberosOf } from './kerberos.ts'
import { resourceId } from '../../../contract/kinds/define.ts'
import { resourceOf, resourceTarget } from '../core/references.ts'
import { resourceContext } from '../nodes/sealed.ts'
import type { State } from '../state.ts'
import { credentialsFor, mayUse, type SecretRow, storageSecretsOf } from '../storage/storages.ts'
import { checkSessionSecrets } from './session-jobs.ts'
import { hasLogin, sessionActorOf } from './session-login.ts'

type Readable = Pick<State, 'resources' | 'users' | 'teams' | 'kerberos'>

/** Fills in the defaults: a keytab with a principal gives a ticket, and any other secret gives a file with its name. */
export function placedSecrets(
  state: Pick<State, 'resources'>,
  uses: readonly SecretUse[],
  owner: string,
): SecretUse[] {
  const placed = uses.map((use): SecretUse => {
    const { name, env, file, ticket } = use
    if (env !== undefined || file !== undefined || ticket) return use
    const principal = resourceOf(state, 'secret', resourceId(owner, name))?.spec.principal
    return principal === undefined ? { name, file: fileOfSecret(name) } : { name, ticket: true }
  })
  const errors = faultsOfSecrets(placed)
  if (errors[0]) throw new ProblemError('invalid_spec', errors[0].message, { errors })
  return placed
}

/** Throws ProblemError `invalid_spec` for a secret that is missing, that the owner may not use, or that cannot give a ticket. */
export function checkSecrets(
  state: Readable,
  uses: readonly SecretUse[] | undefined,
  owner: string,
  by: Actor | undefined = userActorOf(state, owner),
): void {
  const errors = (uses ?? []).flatMap(({ name, ticket }, at): FieldError[] => {
    const row = resourceOf(state, 'secret', resourceId(owner, name))
    if (row && by && mayUse(by, row)) return ticket ? faultOfTicket(state, row, `/secrets/${at}`) : []
    const message = `secret ${resourceId(owner, name)} not found, or not shared with ${owner}`
    return [{ pointer: `/secrets/${at}`, message }]
  })
  if (errors[0])
    throw new ProblemError('invalid_spec', errors[0].message, {
      errors,
      hint: 'Create the secret with `submarine secret set NAME`, or ask its owner to share it with `submarine secret share`.',
    })
}

function faultOfTicket(
  state: Readable,
  { id, spec: { principal } }: SecretRow,
  pointer: string,
): FieldError[] {
  if (principal === undefined)
    return [
      {
        pointer,
        message: `the secret ${id} has no Kerberos principal; set it again with \`--kind keytab --principal\``,
      },
    ]
  const realm = realmOf(principal)
  if (kerberosOf(state).realms.some((known) => known.realm === realm)) return []
  return [
    {
      pointer,
      message: `the realm ${realm} of ${principal} is not configured; an admin can add it with \`submarine admin kerberos set\``,
    },
  ]
}

/**
 * Returns whether a voter may decrypt a secret for another node outside of a task. Every node needs the credentials for
 * stored logs and outputs. Any other secret, or a webhook, requires a valid token that may use it. A compute cluster
 * requires an admin's token, or a task there that the node supervises. `now` is in milliseconds.
 */
export function mayOpenForPeer(
  state: State,
  node: string,
  context: string,
  token: string | undefined,
  now: number,
): boolean {
  const user = userOfToken(state, token, now)
  const row = state.resources.get(/^resource:(.+)@\d+$/.exec(context)?.[1] ?? '')
  if (!row || resourceContext(row) !== context) return false
  if (row.kind === 'notification') return !!user && permits(user, 'notification:edit', resourceTarget(row))
  if (row.kind === 'compute') return (!!user && permits(user, 'compute:edit')) || supervises(state, node, row)
  if (row.kind !== 'secret') return false
  if (targetsOf(state).some((target) => credentialsFor(state, target.user, target.spec.url)?.id === row.id))
    return true
  if (user) return mayUse(user, row as SecretRow)
  const digest = sha256Of(token ?? '')
  const task = state.tasks.find((one) => hasLogin(one, digest))
  const login = task && sessionActorOf(state, task, now)
  return !!login?.session?.secrets.includes(row.id) && mayUse(login, row as SecretRow)
}

/** Returns the user of an unrestricted token that a peer has passed on. */
export function userOfToken(state: State, token: string | undefined, now: number) {
  const login = token === undefined ? undefined : state.tokens.get(sha256Of(token))
  return login && !login.only && Date.parse(login.expires_at) > now
    ? delegateOf(state, login.user, login.scopes)
    : undefined
}

export interface TaskSecret {
  readonly task: string
  readonly attempt: number
  readonly id: string
}

/**
 * Decrypts a secret, only for the node that runs the task. The node that prefetches its inputs gets only the credentials of
 * its datasets. Returns base64. Throws ProblemError `forbidden`.
 */
export function openForTask(
  state: State,
  node: string,
  request: TaskSecret,
  keys: Pick<KeyRing, 'open'>,
): string {
  const refuse = (why: string) =>
    new ProblemError('forbidden', `Access to the secret ${request.id} was denied: ${why}.`)
  const task = state.tasks.get(request.task)
  const workload = task && state.workloads.get(task.workload)
  const isUpcoming = !!task && isUpcomingOn(state, node, task)
  if (
    !task ||
    !workload ||
    (task.node !== node && !isUpcoming) ||
    task.attempt !== request.attempt ||
    isFinal(task.state)
  )
    throw refuse(`no task on the node ${node} needs it`)
  const uses = workload.spec.secrets ?? []
  const needed = isUpcoming
    ? storageSecretsOf(state, { ...workload, spec: { ...workload.spec, storages: [] } })
    : [...uses.map(({ name }) => resourceId(workload.owner, name)), ...storageSecretsOf(state, workload)]
  if (!needed.includes(request.id)) throw refuse(`${workload.name} was not submitted with it`)
  // A storage may have got other credentials since the submission.
  if (workload.from_session && !workload.build) checkSessionSecrets(state, workload.from_session, workload)
  const row = resourceOf(state, 'secret', request.id)
  const owner = userActorOf(state, workload.owner)
  if (!row?.sealed || !owner || !mayUse(owner, row))
    throw new ProblemError(
      'forbidden',
      `Secret ${request.id} was deleted, or is no longer shared with user ${workload.owner}.`,
    )
  return keys.open(row.sealed, resourceContext(row))
}
