import {
  type AccessTarget,
  type Action,
  permits,
  ProblemError,
  type Sharing,
} from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { fieldError, type Invalid, invalid } from '../../../contract/messages/validation.ts'
import type { CommandOf } from '../commands.ts'
import type { WorkloadRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { workloadVersion, tasksOf, workloadEvent } from './status.ts'
import { userActorOf } from '../users/user-ids.ts'
import { sharingOf } from '../resources/visibility.ts'
import { checkVersion } from '../core/versions.ts'
import { wholeFamily } from './flows.ts'

/** Whether a share has ever let another user open a shell in the workload's tasks. */
export const hasHadGuests = ({ had_guests, sharing }: WorkloadRow): boolean =>
  had_guests ?? !!sharing?.shares.some(({ level }) => level === 'write' || level === 'admin')

export function shareWorkload(
  tx: Transaction,
  { id, sharing, if_version }: CommandOf<'workload.share'>,
): void {
  const row = tx.getOrThrow('workloads', id, 'workload')
  checkVersion(id, workloadVersion(row, tasksOf(tx, row)), if_version)
  recheckAccess(tx, 'experiment:share', {
    owner: row.owner,
    team: row.spec.team ?? null,
    sharing: sharingOf(row),
  })
  if (row.session && !row.session.shared)
    throw new ProblemError('conflict', `Session ${row.name} has your home volume, so it cannot be shared.`, {
      hint: 'Start a shared one with `submarine notebook start NAME --shared`.',
    })
  checkSharing(tx, sharing, row.spec.team, sharingOf(row))
  if (JSON.stringify(row.sharing) === JSON.stringify(sharing)) return
  for (const one of row.flow ? wholeFamily(tx.state, row) : [row])
    if (one.spec.team === row.spec.team)
      tx.put('workloads', one.id, { ...one, sharing, ...(hasHadGuests(one) && { had_guests: true }) })
  workloadEvent(
    tx,
    row,
    'shared',
    message('workload.shared', { who: tx.who, name: row.name, targets: targetsOf(sharing) }),
  )
}

/** Throws ProblemError `invalid_request` for a share with an unknown or repeated user or team. */
export function checkSharing(
  tx: Transaction,
  { visibility, shares }: Sharing,
  team: string | undefined,
  before: Sharing,
): void {
  if (visibility === 'team' && team === undefined)
    throw refusal('/visibility', 'expected private or everyone, because there is no team')
  const seen = new Set<string>()
  for (const [at, { with: whom }] of shares.entries()) {
    const [kind = '', name = ''] = whom.split(/:(.*)/, 2)
    if (seen.has(whom)) throw refusal(`/shares/${at}/with`, `${whom} is listed twice`)
    seen.add(whom)
    const row = kind === 'team' ? tx.get('teams', name) : tx.get('users', name)
    // Clients send the whole list back, including the shares of deleted users and teams.
    const isOld = before.shares.some((one) => one.with === whom)
    if (!row && !isOld) throw refusal(`/shares/${at}/with`, invalid('notFound', { kind, name }))
  }
}

const refusal = (pointer: string, fault: Invalid | string) => {
  const error = fieldError(pointer, fault)
  return new ProblemError('invalid_request', error.message, { errors: [error] })
}

function targetsOf({ visibility, shares }: Sharing): Message[] {
  const named =
    shares.length > 5
      ? [message('share.many', { count: shares.length })]
      : shares.map(({ with: subject, level }) => message('share.with', { subject, level }))
  return visibility === 'private' ? named : [message('share.audience', { visibility }), ...named]
}

/**
 * Repeats the API's access check against the state that the command is applied to. Otherwise a request in flight could
 * restore a share that was just revoked. Throws ProblemError `forbidden`.
 */
export function recheckAccess(tx: Transaction, action: Action, target: AccessTarget): void {
  const user = tx.actor.startsWith('user:')
    ? userActorOf(tx.state, tx.actor.slice('user:'.length))
    : undefined
  if (user && !permits(user, action, target))
    throw new ProblemError('forbidden', 'Permission denied: your access has just been changed.')
}
