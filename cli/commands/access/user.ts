import { type Command, Option } from 'commander'
import type { User, UserPatch } from '../../../contract/cluster/users.ts'
import { roles } from '../../../contract/api/permission.ts'
import { UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { type Column, plain, properties, table } from '../../output/table.ts'
import { readLine } from '../../prompt.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'
import { describeArguments } from '../help/help.ts'
import { offerHostAccount } from '../account/host-account.ts'
import { integerOption } from '../options.ts'
import { listVerb } from '../standard.ts'
import { definedFields } from '../partial-update.ts'
import { deleteAccountVerb } from './handover.ts'

interface Profile {
  role?: User['role']
  displayName?: string
  email?: string
  uid?: number
  groups?: number[]
}

export function userVerbs(program: Command, tool: Tool): void {
  const user = program.command('user').description('Manage users')
  listAndShow(user, tool)
  createAndEdit(user, tool)
  disableAndDelete(user, tool)
  describeArguments(user, { name: 'User name' })
}

function listAndShow(user: Command, tool: Tool): void {
  const { terminal } = tool
  listVerb(user, tool, 'List users', 'users.list', (page) => table(columns, page.items))
  readVerb(user, 'get <name>', 'Show details of a user').action((name: string, options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const found = await client.call('users.get', { params: { user: name }, query: consistencyOf(options) })
      print(terminal, options.output, found, () => userDetails(found))
    }),
  )
}

const withProfile = (command: Command): Command =>
  command
    .addOption(
      new Option('--role <role>', 'Role in the cluster; new users are members by default').choices(roles),
    )
    .option('--display-name <text>', 'Display name')
    .option('--email <address>', 'Email address')
    .option(
      '--uid <number>',
      "UID and GID that the user's containers run as",
      integerOption(1000, 2_147_483_646),
    )
    .option(
      '--groups <gids>',
      `Supplementary GIDs of the user's containers, such as 2001,2002 ("" for none)`,
      (text) => (text.match(/[^\s,]+/g) ?? []).map(integerOption(100, 2_147_483_646)),
    )

const profileOf = ({ role, displayName, email, uid, groups }: Profile): UserPatch =>
  definedFields({ role, display_name: displayName, email, uid, groups })

function createAndEdit(user: Command, tool: Tool): void {
  const { terminal } = tool
  withProfile(
    verb(
      user,
      'create <name>',
      "Create a user with a one-time password\n\nWithout --uid, offers the UID and groups of the nodes' account with the same name.",
    ),
  )
    .option('--password-stdin', 'Read the password from the first line of stdin instead of generating one')
    .option('--source <name>', 'Identity provider that authenticates the user', 'local')
    .action((name: string, options: CommonOptions & Profile & { passwordStdin?: boolean; source: string }) =>
      connected(tool, options, async ({ client }) => {
        const password = options.passwordStdin ? { password: await readLine(terminal) } : {}
        const host =
          options.uid === undefined
            ? await offerHostAccount(
                options.passwordStdin ? { ...terminal, interactive: false } : terminal,
                client,
                name,
                !!options.groups,
              )
            : {}
        const body = { name, ...host, ...profileOf(options), source: options.source, ...password }
        const created = await client.call('users.create', { body })
        print(
          terminal,
          options.output,
          created,
          () => userDetails(created) + oneTime(created.one_time_password),
        )
      }),
    )
  withProfile(verb(user, 'edit <name>', "Edit a user's role or profile")).action(
    (name: string, options: CommonOptions & Profile) => {
      const body = profileOf(options)
      if (!Object.keys(body).length)
        throw new UsageError('Nothing to change.', 'Use --role, --display-name, --email, --uid or --groups.')
      return edit(tool, name, body, options)
    },
  )
  verb(
    user,
    'reset-password <name>',
    "Reset a user's password\n\nGenerates a one-time password and revokes the user's logins.",
  ).action((name: string, options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const result = await client.call('users.reset_password', { params: { user: name } })
      print(terminal, options.output, { user: name, ...result }, () => oneTime(result.one_time_password))
    }),
  )
}

function disableAndDelete(user: Command, tool: Tool): void {
  verb(user, 'disable <name>', 'Disable a user and revoke their tokens').action(
    (name: string, options: CommonOptions) => edit(tool, name, { disabled: true }, options),
  )
  verb(user, 'enable <name>', 'Enable a disabled user').action((name: string, options: CommonOptions) =>
    edit(tool, name, { disabled: false }, options),
  )
  deleteAccountVerb(
    user,
    tool,
    'user',
    'Their tokens, personal secrets and notifications are deleted. Their sessions, schedules and personal endpoints stop. Their work stays unless you hand it over, and their jobs continue. A user name cannot be reused.',
  )
}

const edit = (tool: Tool, name: string, body: UserPatch, options: CommonOptions): Promise<void> =>
  connected(tool, options, async ({ client }) => {
    const edited = await client.call('users.edit', { params: { user: name }, body })
    print(tool.terminal, options.output, edited, () => userDetails(edited))
  })

const oneTime = (password: string | null): string =>
  password === null
    ? ''
    : `\nOne-time password (shown only once): ${password}\nThe user must change it at the first login.\n`

const columns: Column<User>[] = [
  { title: 'NAME', cell: ({ name }) => plain(name) },
  { title: 'ROLE', cell: ({ role }) => role },
  { title: 'STATE', cell: stateOf },
  { title: 'TEAMS', cell: ({ teams = [] }) => plain(teams.map(({ team }) => team).join(', ')) || '-' },
  { title: 'DISPLAY NAME', cell: ({ display_name }) => plain(display_name ?? '-') },
  { title: 'LAST LOGIN', cell: ({ last_login }) => last_login ?? '-' },
]

function stateOf({ disabled, must_change }: User): string {
  if (disabled) return 'disabled'
  return must_change ? 'one-time password' : 'active'
}

export function userDetails(user: User): string {
  const { name, role, display_name, email, source, uid, teams = [], created_at, last_login } = user
  return properties([
    ['name', plain(name)],
    ['role', role],
    ['state', stateOf(user)],
    ['display name', plain(display_name ?? '-')],
    ...(email === undefined ? [] : [['email', plain(email)] as const]),
    ...(source === undefined ? [] : [['identity provider', plain(source)] as const]),
    ...(uid === undefined ? [] : [['uid', String(uid)] as const]),
    ...(user.groups ? [['groups', user.groups.join(', ')] as const] : []),
    ['teams', plain(teams.map(({ team, role: inTeam }) => `${team} (${inTeam})`).join(', ')) || '-'],
    ['created', created_at],
    ...(last_login === undefined ? [] : [['last login', last_login ?? '-'] as const]),
  ])
}
