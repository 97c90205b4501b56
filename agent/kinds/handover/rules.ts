import { type Level, ProblemError, type Sharing } from '../../../contract/index.ts'
import { resourceName } from '../../../contract/kinds/define.ts'
import { kinds } from '../../../contract/kinds/index.ts'
import { render } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../../state/commands.ts'
import { audienceOf } from '../../state/resources/ownership.ts'
import { resourceKey } from '../../state/core/references.ts'
import { rewriteArchived } from '../../state/workloads/archive.ts'
import { checkCount } from '../../state/resources/rules.ts'
import type { ResourceRow, State, WorkloadRow } from '../../state/state.ts'
import { payersOf } from '../../state/storage/storage-totals.ts'
import type { Rules, Transaction } from '../../state/core/transaction.ts'
import { sharingOf } from '../../state/resources/visibility.ts'
import type { HandoverCommand, Move, ResourceMove } from './commands.ts'
import { pinnedEndpoints } from './rules/endpoints.ts'
import { kindHandovers } from './rules/kinds.ts'
import { trashedOutputsOf, trashedVersionsOf } from './rules/trash.ts'
import { isMovable, withTeam } from './rules/workloads.ts'
import { replaceWorkload } from '../../state/workloads/replace-workload.ts'
import { supportsLevel } from '../../state/nodes/upgrade.ts'

export const handoverRules: Rules<HandoverCommand> = {
  'handover.resources': moveResources,
  'handover.workloads': moveWorkloads,
  'handover.uploads': moveUploads,
  'handover.images': moveImages,
}

const changed = (id: string) => new ProblemError('precondition_failed', `${id} has just changed.`)

/** One command moves all resources, so that no endpoint is ever without access to its model. */
function moveResources(tx: Transaction, { moves }: CommandOf<'handover.resources'>): void {
  const before = tx.state
  record(tx, moves)
  for (const move of moves) moveResource(tx, move, before)
  for (const row of moves.flatMap((move) => pinnedEndpoints(tx.state, move)))
    tx.put('resources', resourceKey(row), row)
}

/** `before` is the state at the start of the handover. Throws ProblemError if the resource cannot move. */
export function moveResource(tx: Transaction, move: ResourceMove, before: State): void {
  const row = tx.get('resources', move.id)
  if (row?.owner !== move.from) throw changed(move.id)
  const { whyStays, moved } = kindHandovers[row.kind]
  const reason = whyStays?.(row, move, tx.state, before)
  if (reason) throw new ProblemError('conflict', `Cannot hand over ${row.id}. ${render(reason)}`)
  if (move.owner !== row.owner) checkCount(tx, row.kind, move.owner)
  const next = withNewOwner(tx.state, row, move)
  const final = moved?.(tx, next, row) ?? next
  tx.delete('resources', move.id)
  tx.put('resources', resourceKey(final), final)
  // A volume gets a new ID, and only its owner's specs could name the old one.
  if (final.id === row.id) tx.put('formerNames', move.id, { at: tx.at, owner: move.owner })
  for (const entry of trashedVersionsOf(tx.state, row)) {
    const { owner, team, aliases, handed_over_from } = final
    const content = { ...entry.content, owner, team, aliases, handed_over_from }
    tx.put('trash', entry.id, { ...entry, owner, team, content })
  }
}

export function withNewOwner(state: State, row: ResourceRow, move: ResourceMove): ResourceRow {
  const { via: _, aliases = [], handed_over_from = [], ...rest } = row
  const { owner, team } = move
  const alias = `${owner}/${resourceName(row.id)}`
  const level = kinds[row.kind].shareLevels.includes('run') ? 'run' : 'read'
  const isKnown = handed_over_from.some((one) => one.owner === row.owner && one.team === row.team)
  const next = {
    ...rest,
    owner,
    team,
    sharing: sharingAfter(state, row, move, level),
    aliases: aliases.filter((one) => one !== alias),
    handed_over_from: isKnown
      ? handed_over_from
      : [...handed_over_from, { owner: row.owner, team: row.team }],
  }
  // Libraries choose project names by themselves, and the receiver's runs must not land where others can see them.
  const isExposed = row.kind === 'project' && owner !== row.owner && audienceOf(next).length > 0
  return move.is_name_taken || isExposed ? next : { ...next, aliases: [...next.aliases, alias] }
}

type Shared = Pick<ResourceRow, 'team' | 'sharing'>

/** Returns the team that loses an object which its members could use, if there is one. */
export const formerTeam = ({ teams }: State, { team, sharing }: Shared, move: Move) =>
  team && team !== move.team && sharing.visibility !== 'private' && teams.has(team) ? team : undefined

function sharingAfter(
  state: State,
  row: Shared,
  move: Move & { is_in_use?: boolean },
  level: Level,
): Sharing {
  const giver = `user:${move.from}`
  // An owner could otherwise keep control by sharing an object with themselves.
  const shares = row.sharing.shares.filter((one) => one.with !== giver)
  const team = formerTeam(state, row, move)
  for (const subject of [team && `team:${team}`, move.is_in_use && giver])
    if (subject && !shares.some((one) => one.with === subject)) shares.push({ with: subject, level })
  const { visibility } = row.sharing
  if (visibility === 'everyone' || (row.team && move.team)) return { visibility, shares }
  return { visibility: move.team ? 'team' : 'private', shares }
}

function moveWorkloads(tx: Transaction, { moves, records, read_at }: CommandOf<'handover.workloads'>): void {
  const left = new Map(moves.map((move) => [move.id, move]))
  function moved(row: WorkloadRow): WorkloadRow {
    const move = left.get(row.id)
    if (move?.from !== row.owner || !isMovable(tx.state, row)) throw changed(row.id)
    left.delete(row.id)
    const { quota_team: _, ...withoutQuotaTeam } = row
    return {
      ...withoutQuotaTeam,
      owner: move.owner,
      spec: withTeam(row.spec, move.team),
      sharing: sharingAfter(tx.state, { team: row.spec.team ?? null, sharing: sharingOf(row) }, move, 'run'),
      ...(move.owner !== row.owner && { handed_over_from: row.handed_over_from ?? row.owner }),
      ...(move.owner !== row.owner && supportsLevel(tx.state, 5) && { received: tx.index }),
      resource_version: tx.index,
    }
  }
  record(tx, moves)
  if (records.length) rewriteArchived(tx, records, read_at, (task) => task, moved)
  for (const id of left.keys()) {
    const row = tx.get('workloads', id)
    if (!row) throw new ProblemError('busy', `${id} has just been archived or deleted.`)
    replaceWorkload(tx, moved(row))
  }
  const { state } = tx
  for (const { id, owner, team } of moves)
    for (const entry of trashedOutputsOf(state, id)) tx.put('trash', entry.id, { ...entry, owner, team })
}

/** The receiver gets the giver's charge for an upload, and no more access to it than the giver had. */
function moveUploads(tx: Transaction, { moves }: CommandOf<'handover.uploads'>): void {
  for (const { id, from, owner, is_in_use } of moves) {
    const row = tx.get('blobs', id)
    if (!row || !payersOf(row).includes(from)) continue
    const others = (row.uploaders ?? []).filter((one) => is_in_use || one !== `user:${from}`)
    const uploaders = [...new Set([...others, `user:${owner}`])]
    tx.put('blobs', id, { ...row, ...(row.heir === undefined ? { uploaders } : { heir: owner }) })
  }
}

/** `imported_by` and `named_by` stay, because they decide whether an image is trusted. */
function moveImages(tx: Transaction, { moves }: CommandOf<'handover.images'>): void {
  record(tx, moves)
  for (const { id, from, owner, team } of moves) {
    const row = tx.get('images', id)
    if (row) tx.put('images', id, { ...row, handed_over: { ...row.handed_over, [from]: { owner, team } } })
  }
}

/** Records an event for each receiver. Throws ProblemError `not_found` for one that has just been deleted. */
function record(tx: Transaction, moves: readonly Move[]): void {
  for (const [owner, some] of Map.groupBy(moves, (move) => move.owner)) {
    tx.getOrThrow('users', owner, 'user')
    const names = [...new Set(some.map(({ id }) => id))]
    tx.record('user.received_work', { kind: 'user', id: owner }, { who: tx.who, owner, names })
  }
}
