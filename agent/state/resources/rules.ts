import { limits, ProblemError } from '../../../contract/index.ts'
import { resourceName, resourcesPerUser } from '../../../contract/kinds/define.ts'
import { commandOfKind, isKindName, type KindName, kinds } from '../../../contract/kinds/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { tableOf } from '../../kinds/index.ts'
import type { CommandOf } from '../commands.ts'
import type { ResourceCommand } from './commands.ts'
import { resourceKey, resourceRefs, resourceTarget } from '../core/references.ts'
import type { Ref, ResourceRow, State, TrashRow } from '../state.ts'
import { trailOf } from '../users/token-trail.ts'
import type { Transaction } from '../core/transaction.ts'
import { checkKey } from '../nodes/cluster-key.ts'
import { replayOf } from '../core/idempotency.ts'
import { checkSharing, recheckAccess } from '../workloads/sharing.ts'
import { checkTeamStorage } from '../storage/storage.ts'
import { checkVersion } from '../core/versions.ts'
import { trashEntryOf } from '../storage/resource-content.ts'
import { settleDependants } from '../deletion/dependant-rules.ts'
import { putInTrash, takeFromTrash } from '../deletion/trash.ts'
import { purgeExperiment } from '../deletion/workload-deletion.ts'
import { supportsLevel } from '../nodes/upgrade.ts'
import { onlyVersion, rejoined, retainedVersions } from './history.ts'
import { isNamedBy, isReserved, reservedId, resolveId } from './ownership.ts'

/** Creates a resource or adds a version. A PUT that changes nothing adds no version. */
export function put(tx: Transaction, command: CommandOf<'resource.put'>): void {
  const { kind, id, data } = command
  if (replayOf(tx, command.idempotency, id) !== undefined) return
  putSpec(tx, command)
  adopt(tx, tx.getOrThrow('resources', resourceKey(command), kind))
  const row = tx.getOrThrow('resources', resourceKey(command), kind)
  // The owner's PUT replaces all that the resource runs. Another user's may leave it as it was.
  const via = workOf(row) && trailOf(tx, tx.who === row.owner ? [] : row.via).via
  if (via && via.join() !== row.via?.join()) tx.restore('resources', resourceKey(row), { ...row, via })
  if (data) tableOf(kind).afterPut?.(tx, tx.getOrThrow('resources', resourceKey(command), kind), data)
}

/** The new owner takes responsibility for a resource by saving it. Until then, nobody can make it run as that user. */
function adopt(tx: Transaction, { handed_over_from, ...row }: ResourceRow): void {
  if (!handed_over_from) return
  if (tx.actor === `user:${row.owner}`) tx.put('resources', resourceKey(row), row)
  else if (workOf(row)) throw notAdopted(row)
}

export const notAdopted = ({ kind, id, owner }: ResourceRow) =>
  new ProblemError(
    'forbidden',
    `The ${kind} ${id} was handed over, so only ${owner} can make the next change.`,
    {
      hint: `Ask ${owner} to review and save it.`,
    },
  )

/** Returns how to find out whether a resource runs work, and how to stop it. Undefined for kinds that run none. */
export const workOf = ({ kind }: ResourceRow) => tableOf(kind).work

function putSpec(tx: Transaction, command: CommandOf<'resource.put'>): void {
  const { kind, id, version, description, spec, sealed } = command
  checkKey(tx, sealed)
  const before = tx.get('resources', resourceKey(command))
  if (before) recheckAccess(tx, `${kind}:edit`, resourceTarget(before))
  checkVersion(`the ${kind} ${id}`, before?.resource_version ?? 0, command.if_version)
  if (
    before &&
    !sealed &&
    JSON.stringify([before.spec, before.description]) === JSON.stringify([spec, description])
  )
    return
  if ((before?.version ?? 0) + 1 !== version)
    throw new ProblemError('conflict', `Another request changed the ${kind} ${id} at the same time.`, {
      hint: 'Try again.',
    })
  if (before) tableOf(kind).checkChange?.(tx, before, before)
  if (before) tableOf(kind).checkSpec?.(tx, before, spec)
  const refs = tableOf(kind).refs(spec)
  for (const ref of refs) checkExists(tx, ref)
  if (kind === 'dataset' && refs.some((ref) => ref.startsWith('blob:') && !before?.refs.includes(ref)))
    checkTeamStorage(tx.state, (before ?? command).team)
  const isEdit = before && tableOf(kind).isSameVersion?.(before.spec, spec) && supportsLevel(tx.state, 5)
  const past =
    before && kinds[kind].versioned && !isEdit ? retainedVersions(tx.state, before, tableOf(kind)) : []
  tx.put('resources', resourceKey(command), {
    ...(before ?? created(tx, command)),
    version,
    description,
    spec,
    refs,
    past,
    ...(isEdit && { version: before.version, past: before.past }),
    updated_at: tx.at,
    updated_by: tx.actor,
    ...(sealed === undefined ? {} : { sealed }),
  })
  record(tx, command, before ? 'updated' : 'created')
}

/** Returns the fields that never change, and the initial sharing. */
function created(tx: Transaction, { kind, id, team }: CommandOf<'resource.put'>) {
  const [owner = ''] = id.split('/')
  tx.getOrThrow('users', owner, 'user')
  if (isReserved(tx.state, kind, id, owner)) throw reservedId(kind, id)
  if (team !== null) tx.getOrThrow('teams', team, 'team')
  checkCount(tx, kind, owner)
  const sharing: ResourceRow['sharing'] = { visibility: team === null ? 'private' : 'team', shares: [] }
  const status = tableOf(kind).status?.initial(tx.state, tx.index)
  return { kind, id, owner, team, sharing, created_at: tx.at, ...(status && { status }) }
}

/** Work piles up over the years, and settings do not. */
export const maxResources = (state: State, kind: KindName): number =>
  ['dataset', 'model', 'notebook', 'project'].includes(kind) && supportsLevel(state, 5)
    ? limits.worksPerUser
    : resourcesPerUser

export function checkCount(tx: Transaction, kind: KindName, owner: string): void {
  const most = maxResources(tx.state, kind)
  if (ownedBy(tx, owner).filter((row) => row.kind === kind).length >= most)
    throw new ProblemError('limit_exceeded', `A user can have at most ${most} ${kinds[kind].plural}.`, {
      hint: `Delete some with \`submarine ${commandOfKind(kind)} delete NAME\`.`,
    })
}

function checkExists(tx: Transaction, ref: Ref): void {
  const [kind, id = ''] = ref.split(/:(.*)/, 2)
  const row = kind === 'blob' ? tx.get('blobs', id) : tx.get('resources', ref)
  if (!row) throw new ProblemError('not_found', `The ${kind} ${id} was not found.`)
}

export function share(tx: Transaction, command: CommandOf<'resource.share'>): void {
  const { sharing } = command
  const row = current(tx, command)
  checkSharing(tx, sharing, row.team ?? undefined, row.sharing)
  tableOf(row.kind).checkChange?.(tx, row, { sharing })
  tx.put('resources', resourceKey(row), { ...row, sharing })
  record(tx, row, 'shared')
}

/** Returns the IDs of the new trash entries. Throws ProblemError `conflict` if the resource is in use, or its kind refuses. */
export function remove(tx: Transaction, command: CommandOf<'resource.delete'>): { trash: string[] } {
  const row = current(tx, command)
  const table = tableOf(row.kind)
  if (command.planned_at !== undefined && command.planned_at !== row.updated_at)
    throw new ProblemError(
      'precondition_failed',
      `The ${row.kind} ${row.id} has just changed, so it was not deleted.`,
      { hint: 'Try again.' },
    )
  table.checkDelete?.(tx, row, command)
  if (!isCredential(row)) settleDependants(tx, row, command.force)
  const isKept = !!command.trash && table.deletion === 'trash'
  drop(tx, row, isKept)
  if (!isKept) return { trash: [] }
  const entry = trashEntryOf(tx.state, row)
  return { trash: [putInTrash(tx, { ...entry, bytes: command.bytes ?? entry.bytes }, command.trash_seconds)] }
}

/** Deletes an earlier version. Returns and throws like `remove`. */
export function removeVersion(
  tx: Transaction,
  command: CommandOf<'resource.delete_version'>,
): { trash: string[] } {
  const { version, force, trash } = command
  const row = current(tx, command)
  const entry = trashEntryOf(tx.state, onlyVersion(row, version))
  settleDependants(tx, row, force, version)
  tx.put('resources', resourceKey(row), { ...row, past: row.past.filter((one) => one.version !== version) })
  record(tx, row, 'updated')
  return { trash: trash ? [putInTrash(tx, { ...entry, name: `${entry.name}@${version}` })] : [] }
}

export function restore(tx: Transaction, { entry, kind, id }: CommandOf<'resource.restore'>): void {
  const taken = takeFromTrash<ResourceRow>(tx, entry, 'restored')
  const row = tx.get('resources', resourceKey({ kind, id }))
  const whole = row && tableOf(kind).keepsAllVersions && rejoined(row, taken.content)
  if (whole) tx.put('resources', resourceKey(whole), whole)
  else putBack(tx, taken, id)
}

/** Recreates the resource of a trash entry as `id`. Throws ProblemError `already_exists` or `limit_exceeded`. */
export function putBack(tx: Transaction, entry: TrashRow<ResourceRow>, id: string): void {
  const { content, owner, team } = entry
  const row = { ...(team === null ? withoutTeam(content) : content), id, owner, team }
  const names = isNamedBy(row, owner) ? [id, `${owner}/${resourceName(id)}`] : [id]
  if (
    isReserved(tx.state, row.kind, id, owner) ||
    names.some((one) => tx.get('resources', `${row.kind}:${resolveId(tx.state, row.kind, one, owner)}`))
  )
    throw new ProblemError(
      'already_exists',
      `Cannot restore the ${row.kind} ${id}, because that name is taken.`,
      {
        hint: `Choose another name with \`submarine trash restore ${entry.id} --name NAME\`.`,
      },
    )
  checkCount(tx, row.kind, owner)
  tx.put('resources', resourceKey(row), tableOf(row.kind).restored?.(tx, row, entry) ?? row)
}

export function purge(tx: Transaction, { ids }: CommandOf<'trash.purge'>): void {
  for (const id of ids) {
    if (!tx.get('trash', id)) continue
    const entry = takeFromTrash<ResourceRow>(tx, id, 'purged')
    if (isKindName(entry.kind)) tableOf(entry.kind).afterPurge?.(tx, entry.content)
    if (entry.kind === 'experiment') purgeExperiment(tx, entry)
  }
}

/** Compute clusters belong to the whole cluster, like a team's resources to the team. */
const isPersonal = ({ team, kind }: ResourceRow) => team === null && kind !== 'compute'

const isCredential = ({ kind }: ResourceRow) => tableOf(kind).deletion === 'credential'

/** Before a user is deleted, deletes their personal credentials, and stops their schedules and personal endpoints. */
export function retainOwnedBy(tx: Transaction, owner: string): void {
  for (const row of ownedBy(tx, owner)) {
    const { work, checkOwnerDelete } = tableOf(row.kind)
    checkOwnerDelete?.(tx, row)
    if (isPersonal(row) && isCredential(row)) drop(tx, row)
    // A team's endpoint blocks the plan instead. A team's schedule could only submit as the deleted user.
    else if ((isPersonal(row) || row.kind === 'schedule') && work?.isActive(row)) work.stop(tx, row)
  }
}

/** Before a team is deleted, gives its resources back to the members who created them. The others are left to admins. */
export function releaseFromTeam(tx: Transaction, team: string, members: readonly string[]): void {
  for (const row of members.flatMap((member) => ownedBy(tx, member)))
    if (row.team === team) tx.put('resources', resourceKey(row), withoutTeam(row))
  for (const row of tx.rows('trash'))
    if (row.team === team && members.includes(row.owner)) tx.put('trash', row.id, { ...row, team: null })
}

function withoutTeam(row: ResourceRow): ResourceRow {
  const visibility = row.sharing.visibility === 'team' ? 'private' : row.sharing.visibility
  return { ...row, team: null, sharing: { ...row.sharing, visibility } }
}

function drop(tx: Transaction, row: ResourceRow, isKept = false): void {
  tableOf(row.kind).checkChange?.(tx, row, undefined)
  if (!isKept) tableOf(row.kind).afterPurge?.(tx, row)
  tx.delete('resources', resourceKey(row))
  record(tx, row, 'deleted')
}

const ownedBy = (tx: Transaction, owner: string) => resourceRefs.find(tx.state.resources, `owner:${owner}`)

function current(tx: Transaction, command: ResourceCommand): ResourceRow {
  const row = tx.get('resources', resourceKey(command))
  if (!row) throw new ProblemError('not_found', `The ${command.kind} ${command.id} was not found.`)
  recheckAccess(
    tx,
    `${row.kind}:${command.type === 'resource.share' ? 'share' : 'delete'}`,
    resourceTarget(row),
  )
  checkVersion(row.id, row.resource_version, command.if_version)
  return row
}

function record(
  tx: Transaction,
  { kind, id }: Pick<ResourceRow, 'kind' | 'id'>,
  what: 'created' | 'updated' | 'shared' | 'deleted',
): void {
  tx.event(`${kind}.${what}`, { kind, id }, message(`resource.${what}`, { who: tx.who, kind, id }))
}
