import { z } from 'zod'
import { kindNames } from '../../kinds/index.ts'
import {
  HostAccount,
  MadeToken,
  MadeUser,
  MembershipInput,
  PasswordChange,
  Team,
  TeamInput,
  Token,
  TokenInput,
  TokenWork,
  User,
  UserInput,
  UserPatch,
} from '../../cluster/users.ts'
import { Sharing } from '../sharing.ts'
import { actions } from '../actions.ts'
import { consistency, flag, page, pageOf, type Route } from '../route.ts'

const list = z.object({ ...page, ...consistency })
const one = z.object(consistency)

/** The kinds of object that a permission query can refer to. */
export const targetKinds = ['experiment', 'team', ...kindNames] as const

export const userRoutes = {
  'users.list': { method: 'GET', path: '/users', summary: 'List users, sorted by name', access: 'user:read', query: list, status: 200, reply: pageOf(User), problems: [] },
  'users.create': { method: 'POST', path: '/users', summary: 'Create a user; generates a one-time password if none is given', access: 'user:admin', body: UserInput, status: 201, reply: MadeUser, problems: ['already_exists', 'not_found', 'outcome_unknown'] },
  'users.get': { method: 'GET', path: '/users/{user}', summary: 'Get a user', access: 'user:read', query: one, status: 200, reply: User, problems: ['not_found'] },
  'users.host_account': { method: 'GET', path: '/users/{user}/host-account', summary: 'Look up the UID and groups of the nodes’ account with this name; the user need not exist', access: 'user:admin', status: 200, reply: HostAccount, problems: ['not_found'] },
  'users.edit': { method: 'PATCH', path: '/users/{user}', summary: 'Update the role, display name, email or UID of a user, or disable or enable the user', access: 'user:admin', body: UserPatch, status: 200, reply: User, problems: ['not_found', 'already_exists', 'conflict', 'precondition_failed', 'outcome_unknown'] },
  'users.delete': { method: 'DELETE', path: '/users/{user}', summary: 'Delete a user with their credentials, and stop their sessions and schedules; their work is retained', access: 'user:admin', status: 204, problems: ['not_found', 'conflict', 'outcome_unknown'] },
  'users.reset_password': { method: 'PUT', path: '/users/{user}/password', summary: 'Reset a user’s password to a one-time password and log the user out', access: 'user:admin', status: 200, reply: z.object({ one_time_password: z.string().describe('Shown only once.') }), problems: ['not_found', 'conflict', 'outcome_unknown'] },
  'me.set_password': { method: 'PUT', path: '/me/password', summary: 'Change your password and end your other logins', access: 'self:read', body: PasswordChange, status: 204, problems: ['bad_credentials', 'rate_limited', 'conflict', 'outcome_unknown'] },

  'teams.list': { method: 'GET', path: '/teams', summary: 'List teams with their members, sorted by name', access: 'team:read', query: list, status: 200, reply: pageOf(Team), problems: [] },
  'teams.get': { method: 'GET', path: '/teams/{team}', summary: 'Get a team', access: 'team:read', query: one, status: 200, reply: Team, problems: ['not_found'] },
  'teams.put': { method: 'PUT', path: '/teams/{team}', summary: 'Create a team (cluster admins only), or update the given fields', access: 'team:edit', body: TeamInput, status: 200, reply: Team, problems: ['already_exists', 'precondition_failed', 'outcome_unknown'] },
  'teams.delete': { method: 'DELETE', path: '/teams/{team}', summary: 'Delete a team that has no pending or running work', access: 'team:admin', status: 204, problems: ['not_found', 'conflict', 'outcome_unknown'] },
  'teams.set_member': { method: 'PUT', path: '/teams/{team}/members/{user}', summary: 'Add a user to a team, or change their role in it', access: 'team:edit', body: MembershipInput, status: 200, reply: Team, problems: ['not_found', 'conflict', 'outcome_unknown'] },
  'teams.remove_member': { method: 'DELETE', path: '/teams/{team}/members/{user}', summary: 'Remove a user from a team; any user can remove themselves', access: 'team:leave', status: 204, problems: ['not_found', 'outcome_unknown'] },

  'tokens.list': { method: 'GET', path: '/tokens', summary: 'List logins and API tokens; user=* lists those of all users', access: 'token:read', query: z.object({ ...page, user: z.string().max(63).optional().describe('Default: the current user.') }), status: 200, reply: pageOf(Token), problems: ['not_found'] },
  'tokens.create': { method: 'POST', path: '/tokens', summary: 'Create an API token for the current user', access: 'token:create', body: TokenInput, status: 201, reply: MadeToken, problems: ['conflict', 'outcome_unknown'] },
  'tokens.work': { method: 'GET', path: '/tokens/{token}/work', summary: 'List the active work that a token started, and the tokens that it created', access: 'token:read', status: 200, reply: z.object({ items: z.array(TokenWork) }), problems: ['not_found'] },
  'tokens.delete': { method: 'DELETE', path: '/tokens/{token}', summary: 'Revoke an API token or login by ID', access: 'token:delete', query: z.object({ stop: flag.describe('Also stop the work that the token started, and revoke the tokens that it created.') }), status: 204, problems: ['not_found', 'outcome_unknown'] },

  'experiments.share': { method: 'PUT', path: '/experiments/{experiment}/sharing', summary: 'Set who can access an experiment, and at which level', access: 'experiment:share', body: Sharing, status: 200, reply: Sharing, problems: ['not_found', 'conflict', 'precondition_failed', 'outcome_unknown'] },

  'auth.can_i': {
    method: 'POST', path: '/auth/can-i', summary: 'Check whether the caller has a permission, optionally on an object', access: 'self:read',
    body: z.strictObject({ action: z.enum(actions), object: z.strictObject({ kind: z.enum(targetKinds), id: z.string().min(1).max(200) }).optional() }),
    status: 200, reply: z.object({ allowed: z.boolean() }), problems: [],
  },
} as const satisfies Record<string, Route> // prettier-ignore
