import { ProblemError, type ProviderSettings } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import type { IdentityProviderRow, TeamRow, UserRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { checkKey } from '../nodes/cluster-key.ts'
import { endTokens } from './tokens.ts'
import { addUser } from './rules.ts'
import { checkVersion } from '../core/versions.ts'

type Sync = CommandOf<'user.sync'>

export function put(
  tx: Transaction,
  { name, settings, sealed, if_version }: CommandOf<'identityProvider.put'>,
): void {
  checkKey(tx, sealed)
  const before = tx.get('identityProviders', name)
  checkVersion(`the identity provider ${name}`, before?.resource_version ?? 0, if_version)
  if (before) checkSameUsers(tx, before, settings)
  tx.put('identityProviders', name, {
    name,
    settings,
    sealed: sealed === undefined ? (before?.sealed ?? null) : sealed,
    added_at: before?.added_at ?? tx.at,
    added_by: before?.added_by ?? tx.actor,
  })
  const text = message(before ? 'resource.updated' : 'resource.added', {
    who: tx.who,
    kind: 'identity_provider',
    id: name,
  })
  tx.event(before ? 'identity_provider.changed' : 'identity_provider.added', subject(name), text)
}

/** Rejects a new issuer or kind for a provider with users, because their IDs could then match other accounts. */
function checkSameUsers(tx: Transaction, { name, settings: was }: IdentityProviderRow, is: ProviderSettings) {
  const same = was.kind === 'oidc' && is.kind === 'oidc' ? was.issuer === is.issuer : was.kind === is.kind
  if (same || !tx.state.users.some((user) => user.source === name)) return
  throw new ProblemError(
    'conflict',
    `Users have logged in through ${name}. A different provider could be given their accounts.`,
    {
      hint: 'Add the other provider under a new name.',
    },
  )
}

export function remove(tx: Transaction, { name }: CommandOf<'identityProvider.delete'>): void {
  tx.getOrThrow('identityProviders', name, 'identity provider')
  tx.delete('identityProviders', name)
  for (const user of tx.rows('users')) if (user.source === name) endTokens(tx, user.name)
  tx.event(
    'identity_provider.removed',
    subject(name),
    message('resource.removed', { who: tx.who, kind: 'identity_provider', id: name }),
  )
}

/** Creates the user if needed, and updates their role and teams from their groups. Returns their name. */
export function sync(tx: Transaction, command: Sync): { name: string } {
  const provider = tx.getOrThrow('identityProviders', command.provider, 'identity provider')
  const { settings } = provider
  if (!settings.enabled) throw new ProblemError('forbidden', `Login through ${provider.name} is disabled.`)
  const isIn = membership(provider, command.groups)
  if (settings.allowed_groups.length > 0 && !isIn(settings.allowed_groups))
    throw new ProblemError(
      'forbidden',
      'Permission denied: you are not in any group that may log in to this cluster.',
      {
        hint: 'Ask an admin which group you need to be in.',
      },
    )
  const known = findUser(tx, command)
  if (known?.disabled)
    throw new ProblemError('forbidden', `User ${known.name} is disabled.`, {
      hint: 'Ask an admin of the cluster.',
    })
  const role = isIn(settings.admin_groups) ? 'admin' : settings.role
  const user = known ?? newUser(tx, command, role)
  refresh(tx, user.name, command, settings.admin_groups.length > 0 ? roleNow(user, role) : user.role)
  for (const team of tx.rows('teams'))
    if (team.groups.length > 0 || isSynced(team, user.name)) join(tx, team, user.name, isIn(team.groups))
  return { name: user.name }
}

/**
 * Finds the user by external ID, which survives a rename at the provider. A name matches only an unused account that an
 * admin created for this provider. Throws ProblemError `conflict` if another account has the name.
 */
function findUser({ state }: Transaction, { provider, external_id, name }: Sync): UserRow | undefined {
  const known = state.users.find((user) => user.source === provider && user.external_id === external_id)
  if (known) return known
  const low = name.toLowerCase()
  const same = state.users.find((user) => user.name.toLowerCase() === low)
  if (!same || (same.source === provider && same.external_id === undefined)) return same
  const whose = same.source === undefined ? 'a local account' : 'another user'
  throw new ProblemError('conflict', `The name ${name} already belongs to ${whose}.`, {
    hint: 'User names must be unique. Ask an admin of the cluster.',
  })
}

function newUser(tx: Transaction, { provider, name }: Sync, role: UserRow['role']): UserRow {
  const user = addUser(tx, { name, role, password_hash: '', source: provider })
  tx.event('user.created', { kind: 'user', id: name }, message('user.first_login', { name, provider, role }))
  return user
}

/** Groups grant and revoke the admin role. Other users keep the role that was assigned locally. */
const roleNow = (user: UserRow, byGroups: UserRow['role']): UserRow['role'] =>
  byGroups === 'admin' || user.role === 'admin' ? byGroups : user.role

function refresh(
  tx: Transaction,
  name: string,
  { external_id, display_name, email }: Sync,
  role: UserRow['role'],
): void {
  const before = tx.getOrThrow('users', name, 'user')
  const { display_name: _d, email: _e, ...rest } = before
  const next: UserRow = {
    ...rest,
    role,
    external_id,
    ...(display_name === undefined ? {} : { display_name }),
    ...(email === undefined ? {} : { email }),
  }
  const keys = ['role', 'external_id', 'display_name', 'email'] as const
  if (keys.every((key) => before[key] === next[key])) return
  tx.put('users', name, next)
  if (before.role === role) return
  tx.event('user.changed', { kind: 'user', id: name }, message('user.role_synced', { name, role }))
}

const isSynced = (team: TeamRow, user: string): boolean => team.synced?.includes(user) ?? false

/** Syncs a team membership with the user's groups. Members who were added manually are never removed. */
function join(tx: Transaction, team: TeamRow, user: string, isIn: boolean): void {
  const isMember = Object.hasOwn(team.members, user)
  const others = (team.synced ?? []).filter((one) => one !== user)
  if (isIn && !isMember) {
    tx.put('teams', team.name, {
      ...team,
      members: { ...team.members, [user]: 'member' },
      synced: [...others, user],
    })
    return tx.event(
      'team.member_set',
      { kind: 'team', id: team.name },
      message('team.group_joined', { user, team: team.name }),
    )
  }
  if (isIn || !isSynced(team, user)) return
  const { [user]: _, ...members } = team.members
  tx.put('teams', team.name, { ...team, members, synced: others })
  if (!isMember) return
  tx.event(
    'team.member_removed',
    { kind: 'team', id: team.name },
    message('team.group_left', { user, team: team.name }),
  )
}

/**
 * Returns a function that tests whether the user is in any of some groups. A group may be prefixed with `PROVIDER:`.
 * LDAP groups are not case-sensitive.
 */
export function membership({ name, settings }: IdentityProviderRow, groups: readonly string[]) {
  const fold = (group: string) => (settings.kind === 'ldap' ? group.toLowerCase() : group)
  const all = new Set(groups.flatMap((group) => [fold(group), `${name}:${fold(group)}`]))
  const own = `${name}:`
  return (wanted: readonly string[]): boolean =>
    wanted.some((one) => all.has(one.startsWith(own) ? own + fold(one.slice(own.length)) : fold(one)))
}

const subject = (id: string) => ({ kind: 'identity_provider', id }) as const
