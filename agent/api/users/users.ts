import {
  type Actor,
  invalidField,
  type MadeUser,
  permits,
  ProblemError,
  type User,
  type UserInput,
  type UserPatch,
} from '../../../contract/index.ts'
import type { UserChange } from '../../state/users/commands.ts'
import { newPassword } from '../../pki/crypto/seal.ts'
import type { State, UserRow } from '../../state/state.ts'
import { authorize } from '../access/authorize.ts'
import { teamsOf } from '../access/actors.ts'
import { awaitConsistency, type ReadQuery, type ServiceDeps } from '../context.ts'
import { type Page, pageOf, type PageQuery } from '../paging.ts'
import { present } from '../present.ts'
import { hostAccountLookup } from './host-accounts.ts'
import { planAccountDeletion } from './deletion.ts'
import { applyPlan } from '../deletion/plan.ts'

export function createUsers(deps: ServiceDeps) {
  const { cluster, hashPassword } = deps
  const need = (name: string): UserRow => {
    const row = cluster.state().users.get(name)
    if (!row)
      throw new ProblemError('not_found', `User ${name} not found.`, {
        hint: 'Run `submarine user list` to see all users.',
      })
    return row
  }
  return {
    hostAccount: hostAccountLookup({ cluster }),
    async list(actor: Actor, query: PageQuery & ReadQuery): Promise<Page<User>> {
      authorize(actor, 'user:read')
      await awaitConsistency(cluster, query.consistency)
      const state = cluster.state()
      const rows = state.users.values()
      const view = (row: UserRow) => userView(state, row, seesAll(actor, row))
      return pageOf(rows, query, 'ascending', ({ name }) => name, view, cluster.status().applied)
    },
    async get(actor: Actor, name: string, { consistency }: ReadQuery): Promise<User> {
      authorize(actor, 'user:read')
      await awaitConsistency(cluster, consistency)
      const row = need(name)
      return userView(cluster.state(), row, seesAll(actor, row))
    },
    async create(actor: Actor, { name, role, password, source, ...rest }: UserInput): Promise<MadeUser> {
      authorize(actor, 'user:admin')
      const isLocal = source === 'local'
      if (!isLocal && password !== undefined) throw passwordElsewhere(source)
      const one_time_password = isLocal && password === undefined ? newPassword() : null
      const password_hash = isLocal ? await hashPassword(password ?? one_time_password ?? '') : ''
      const how = {
        ...(isLocal ? {} : { source }),
        ...(one_time_password === null ? {} : { must_change: true }),
      }
      await cluster.propose(
        { type: 'user.create', name, role, password_hash, ...how, ...present(rest) },
        actor,
      )
      return { ...userView(cluster.state(), need(name), true), one_time_password }
    },
    async edit(actor: Actor, name: string, patch: UserPatch, ifVersion?: number): Promise<User> {
      authorize(actor, 'user:admin')
      await cluster.barrier()
      need(name)
      const change: UserChange = present(patch)
      await cluster.propose({ type: 'user.edit', name, change, if_version: ifVersion }, actor)
      return userView(cluster.state(), need(name), true)
    },
    async delete(actor: Actor, name: string): Promise<void> {
      await applyPlan(await planAccountDeletion(deps, actor, 'user', name, {}))
    },
    /** Resets the password and returns the new one-time password. */
    async resetPassword(actor: Actor, name: string): Promise<{ one_time_password: string }> {
      authorize(actor, 'user:admin')
      await cluster.barrier()
      need(name)
      const one_time_password = newPassword()
      const password_hash = await hashPassword(one_time_password)
      await cluster.propose({ type: 'user.password', name, password_hash, must_change: true }, actor)
      return { one_time_password }
    },
  }
}

const passwordElsewhere = (source: string) =>
  invalidField('/password', `not allowed, because ${source} manages this user’s password`)

const seesAll = (actor: Actor, { name }: UserRow): boolean =>
  permits(actor, 'user:admin') || (actor.kind === 'user' && actor.name === name)

/** Returns the API view of a user. `all` adds the fields that only the user and admins may see. */
export function userView(state: State, row: UserRow, all: boolean): User {
  const { name, role, display_name, email, source, disabled, must_change, uid, created_at } = row
  const teams = Object.entries(teamsOf(state, name) ?? {}).map(([team, inTeam]) => ({ team, role: inTeam }))
  return {
    name,
    role,
    ...(display_name ? { display_name } : {}),
    disabled: disabled ?? false,
    teams: teams.toSorted((a, b) => (a.team < b.team ? -1 : 1)),
    created_at,
    ...(all && email ? { email } : {}),
    ...(all ? { uid } : {}),
    ...(all && row.groups?.length ? { groups: [...row.groups] } : {}),
    ...(all
      ? {
          source: source ?? 'local',
          must_change: must_change ?? false,
          last_login: row.last_login ?? null,
        }
      : {}),
    resource_version: row.resource_version,
  }
}
