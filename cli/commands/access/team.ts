import { type Command, Option } from 'commander'
import type { Team } from '../../../contract/cluster/users.ts'
import { type TeamRole, teamRoles } from '../../../contract/api/permission.ts'
import { print } from '../../output/print.ts'
import { type Column, plain, properties, table } from '../../output/table.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'
import { describeArguments } from '../help/help.ts'
import { integerOption, repeated } from '../options.ts'
import { listVerb } from '../standard.ts'
import { deleteAccountVerb } from './handover.ts'

interface TeamOptions extends CommonOptions {
  description?: string
  group?: string[]
  gid?: number
}

export function teamVerbs(program: Command, tool: Tool): void {
  const { terminal } = tool
  const team = program.command('team').description('Manage teams and their members')
  listVerb(team, tool, 'List teams', 'teams.list', (page) => table(columns, page.items))
  readVerb(team, 'get <name>', 'Show a team and its members').action((name: string, options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const found = await client.call('teams.get', { params: { team: name }, query: consistencyOf(options) })
      print(terminal, options.output, found, () => teamDetails(found))
    }),
  )
  verb(team, 'set <name>', 'Create or update a team')
    .option('--description <text>', 'Description of the team')
    .option('--group <name>', 'Identity provider group whose users become members (repeatable)', repeated)
    .option(
      '--gid <number>',
      "The file server's group for new team volumes on shared storage",
      integerOption(1000, 2_147_483_646),
    )
    .action((name: string, { description, group: groups, gid, ...options }: TeamOptions) =>
      connected(tool, options, async ({ client }) => {
        const body = { description, groups, gid }
        const created = await client.call('teams.put', { params: { team: name }, body })
        print(terminal, options.output, created, () => teamDetails(created))
      }),
    )
  memberVerbs(team, tool)
  deleteAccountVerb(
    team,
    tool,
    'team',
    'Their work goes back to the members who created it, unless you hand it over. A team with active work needs --force, which stops that work.',
  )
  describeArguments(team, { name: 'Team name', team: 'Team name', user: 'User name' })
}

function memberVerbs(team: Command, tool: Tool): void {
  const { terminal } = tool
  verb(team, 'add <team> <user>', "Add a user to a team, or change a member's role")
    .addOption(new Option('--role <role>', 'Role in the team').choices(teamRoles).default('member'))
    .action((name: string, user: string, { role, ...options }: CommonOptions & { role: TeamRole }) =>
      connected(tool, options, async ({ client }) => {
        const params = { team: name, user }
        const changed = await client.call('teams.set_member', { params, body: { role } })
        print(terminal, options.output, changed, () => teamDetails(changed))
      }),
    )
  verb(team, 'remove <team> <user>', 'Remove a user from a team\n\nAny member can remove themselves.').action(
    (name: string, user: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        await client.call('teams.remove_member', { params: { team: name, user } })
        const result = { team: name, user, removed: true }
        print(terminal, options.output, result, () => `${plain(user)} removed from ${plain(name)}\n`)
      }),
  )
}

const columns: Column<Team>[] = [
  { title: 'NAME', cell: ({ name }) => plain(name) },
  { title: 'MEMBERS', cell: ({ members }) => String(members.length) },
  {
    title: 'ADMINS',
    cell: ({ members }) =>
      plain(
        members
          .filter(({ role }) => role === 'admin')
          .map(({ user }) => user)
          .join(', '),
      ) || '-',
  },
  { title: 'DESCRIPTION', cell: ({ description }) => plain(description) },
]

function teamDetails({ name, description, members, groups, gid, created_at }: Team): string {
  return properties([
    ['name', plain(name)],
    ['description', plain(description) || '-'],
    ['members', plain(members.map(({ user, role }) => `${user} (${role})`).join(', ')) || '-'],
    ['groups', plain(groups.join(', ')) || '-'],
    ...(gid === undefined ? [] : [['gid', String(gid)] as const]),
    ['created', created_at],
  ])
}
