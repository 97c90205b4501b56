import { z } from 'zod'
import { isScope } from '../api/actions.ts'
import { limits } from '../api/limits.ts'
import { roles, teamRoles } from '../api/permission.ts'
import { Texts } from '../api/reason.ts'
import { line, Name, ResourceVersion, text, Time } from '../grammar/text.ts'
import { invalid } from '../messages/validation.ts'

const UserRole = z
  .enum(roles)
  .describe('An admin manages the cluster. A viewer can only read what is shared with them.')
const TeamRole = z.enum(teamRoles)
/** Where a user's password is checked: locally, or by the named identity provider. */
const Source = z.string().describe('local, or the name of the identity provider.')
/** The minimum password length, in characters. */
export const shortestPassword = 10
const Password = z
  .string({ error: 'expected a password' })
  .min(shortestPassword, `expected at least ${shortestPassword} characters`)
  .max(1024, 'expected at most 1024 characters')

export const User = z
  .object({
    name: Name,
    role: UserRole,
    display_name: z.string().optional(),
    email: z.string().optional(),
    source: Source.optional(),
    disabled: z.boolean().optional(),
    must_change: z
      .boolean()
      .optional()
      .describe('Whether the user has a one-time password and must change it.'),
    uid: z.int().optional().describe('UID and GID of the user’s containers.'),
    groups: z.array(z.int()).optional().describe('Supplementary GIDs of the user’s containers.'),
    teams: z.array(z.object({ team: Name, role: TeamRole })).optional(),
    created_at: Time,
    last_login: Time.nullable().optional(),
    resource_version: ResourceVersion.optional(),
  })
  .meta({ id: 'User' })
export type User = z.infer<typeof User>

const email = line(254).regex(/^$|^\S[^\s@]*@\S+$/, invalid('email'))
const expectedGid = 'expected a GID of at least 100; lower ones are system groups'
const Groups = z
  .array(z.int(expectedGid).min(100, expectedGid).max(2_147_483_646))
  .max(limits.groupsPerUser)
  .describe('Supplementary GIDs of the user’s containers, for access to host directories.')
const profile = { display_name: line(200).optional(), email: email.optional(), groups: Groups.optional() }
const Uid = z.int().min(1000, 'expected a UID of at least 1000').max(2_147_483_646)
export const UserInput = z
  .strictObject({
    name: Name,
    role: UserRole.default('member'),
    password: Password.optional().describe('Default: a one-time password, which is returned only once.'),
    source: line(63)
      .default('local')
      .describe('`local`, or the name of the identity provider that authenticates the user.'),
    uid: Uid.optional().describe('Default: the next free UID.'),
    ...profile,
  })
  .meta({ id: 'UserInput' })
export type UserInput = z.infer<typeof UserInput>

export const UserPatch = z
  .strictObject({
    role: UserRole.optional(),
    disabled: z.boolean().optional(),
    uid: Uid.optional(),
    ...profile,
  })
  .meta({ id: 'UserPatch' })
export type UserPatch = z.infer<typeof UserPatch>

/** An account of one host. `foreign_group` has the account's UID as its GID, but does not contain the account. */
export interface HostIdentity {
  readonly uid: number
  readonly is_system: boolean
  readonly groups: readonly { readonly gid: number; readonly name: string; readonly is_system: boolean }[]
  readonly foreign_group: string | null
}

export const HostAccount = z
  .object({
    offer: z
      .object({ uid: z.int(), groups: z.array(z.object({ gid: z.int(), name: z.string() })) })
      .nullable()
      .describe(
        'What the nodes agree on, without system groups. null if they have no usable account of this name.',
      ),
    notes: z.array(z.string()).describe('What was left out, and where the nodes differ.'),
    note_texts: Texts,
  })
  .meta({ id: 'HostAccount' })
export type HostAccount = z.infer<typeof HostAccount>

export const MadeUser = User.extend({
  one_time_password: z
    .string()
    .nullable()
    .describe('Shown only once. The user must change it at the first login.'),
}).meta({ id: 'MadeUser' })
export type MadeUser = z.infer<typeof MadeUser>

export const PasswordChange = z
  .strictObject({ old: z.string().max(1024), new: Password })
  .meta({ id: 'PasswordChange' })
export type PasswordChange = z.infer<typeof PasswordChange>

export const Team = z
  .object({
    name: Name,
    description: z.string(),
    members: z.array(z.object({ user: Name, role: TeamRole })),
    groups: z.array(z.string()).describe('Identity provider groups whose users are members of the team.'),
    gid: z.int().optional().describe('The file server’s group for the team’s volumes on shared storage.'),
    created_at: Time,
    resource_version: ResourceVersion,
  })
  .meta({ id: 'Team' })
export type Team = z.infer<typeof Team>

export const TeamInput = z
  .strictObject({
    description: text(2000).optional(),
    groups: z.array(line(500).min(1)).max(64).optional(),
    gid: z
      .int()
      .min(1000, 'expected a GID of at least 1000')
      .max(2_147_483_646)
      .optional()
      .describe('The file server’s group for new team volumes on shared storage. Only admins can set it.'),
  })
  .meta({ id: 'TeamInput' })
export type TeamInput = z.infer<typeof TeamInput>

export const MembershipInput = z
  .strictObject({ role: TeamRole.default('member') })
  .meta({ id: 'MembershipInput' })
export type MembershipInput = z.infer<typeof MembershipInput>

const Scope = line(80).refine(
  isScope,
  'expected a scope such as *, experiment:*, *:read or experiment:create',
)
export const TokenInput = z
  .strictObject({
    name: line(100).min(1),
    scopes: z.array(Scope).min(1).max(32).default(['*']),
    days: z.int().min(1).max(3660).default(90).describe('Days until the token expires.'),
  })
  .meta({ id: 'TokenInput' })
export type TokenInput = z.infer<typeof TokenInput>

/** The metadata of a login or API token. It never includes the secret. */
export const Token = z
  .object({
    id: z.string(),
    kind: z.enum(['login', 'api', 'monitoring']),
    user: Name,
    name: z.string().describe('Name of the token. For a login, the client that created it.'),
    scopes: z.array(z.string()),
    created_at: Time,
    expires_at: Time,
    last_used_at: Time.nullable().describe('Accurate to about one hour.'),
    address: z.string().nullable().describe('Client address that created the token.'),
    current: z.boolean().describe('Whether this request used the token.'),
  })
  .meta({ id: 'Token' })
export type Token = z.infer<typeof Token>

/** Active work that a token has started, or a token that it has created. */
export const TokenWork = z
  .object({
    kind: z.enum(['experiment', 'pipeline', 'sweep', 'session', 'build', 'endpoint', 'schedule', 'token']),
    id: z.string(),
    name: z.string(),
    owner: z.string(),
  })
  .meta({ id: 'TokenWork' })
export type TokenWork = z.infer<typeof TokenWork>

export const MadeToken = Token.extend({ token: z.string().describe('Shown only once.') }).meta({
  id: 'MadeToken',
})
export type MadeToken = z.infer<typeof MadeToken>
