import type { Command } from 'commander'
import type { Client } from '../../../contract/api/client.ts'
import { failedWith, ProblemError } from '../../../contract/api/problem.ts'
import type { MadeToken, Token, TokenWork } from '../../../contract/cluster/users.ts'
import { actions } from '../../../contract/api/actions.ts'
import { print } from '../../output/print.ts'
import { type Column, plain, properties, table } from '../../output/table.ts'
import { confirm } from '../../prompt.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { describeArguments } from '../help/help.ts'
import { repeated, integerOption } from '../options.ts'
import { deleteVerb } from '../standard.ts'
import { listAll } from '../pages.ts'

export function tokenVerbs(parent: Command, tool: Tool): void {
  const { terminal } = tool
  const token = parent.command('token').description('Manage API tokens and logins')
  verb(token, 'list', 'List your API tokens and logins')
    .option('--user <name>', 'List another user\'s tokens, or "*" for all users (admins only)')
    .action(({ user, ...options }: CommonOptions & { user?: string }) =>
      connected(tool, options, async ({ client }) => {
        const page = await listAll(client, 'tokens.list', {}, { user })
        print(terminal, options.output, page, () => table(tokenColumns, page.items))
      }),
    )
  verb(token, 'create <name>', 'Create an API token\n\nThe token is shown only once.')
    .option(
      '--scope <pattern>',
      'Limit the token to a scope, such as experiment:create, experiment:* or *:read (repeatable; default: all your permissions)',
      repeated,
    )
    .option('--days <n>', 'Number of days until the token expires (default: 90)', integerOption(1, 3660))
    .addHelpText('after', () => `\nScopes (KIND:ACTION):\n${scopesText()}`)
    .action(
      (name: string, { scope, days, ...options }: CommonOptions & { scope?: string[]; days?: number }) =>
        connected(tool, options, async ({ client }) => {
          const body = { name, scopes: scope, days }
          printNewToken(terminal, options, await client.call('tokens.create', { body }), 'token')
        }),
    )
  deleteVerb<RevokeOptions>(token, tool, {
    action: 'revoke',
    names: 'Names of your API tokens, or IDs of tokens and logins from `submarine account token list`',
    remove: async (client, name, options) => revoke(terminal, client, await idOf(client, name), options),
  }).option('--stop', 'Also stop the work that the tokens started, and revoke the tokens that they created')
  describeArguments(token, { name: 'Name that identifies the token' })
}

interface RevokeOptions {
  stop?: boolean
  yes?: boolean
}

const workColumns: Column<TokenWork>[] = (['kind', 'name', 'owner', 'id'] as const).map((field) => ({
  title: field.toUpperCase(),
  cell: (row) => plain(row[field]),
}))

/** Returns the ID of the caller's token with this name. Anything else is taken as an ID. */
async function idOf(client: Client, name: string): Promise<string> {
  if (name.startsWith('tok-')) return name
  const { items } = await listAll(client, 'tokens.list', {}, {})
  const ids = items.filter((token) => token.name === name).map(({ id }) => id)
  if (ids.length > 1)
    throw new ProblemError('conflict', `Several tokens are named "${name}". Use an ID: ${ids.join(', ')}.`)
  return ids[0] ?? name
}

/** Lists what the token started, and asks whether to stop it. Returns the message to print. */
async function revoke(
  terminal: Terminal,
  client: Client,
  id: string,
  options: RevokeOptions,
): Promise<string> {
  const params = { token: id }
  const listed = await client.call('tokens.work', { params }).catch((error: unknown) => {
    // A token that cannot list work must still be able to revoke.
    if (!failedWith(error, 'forbidden', 'not_found')) throw error
  })
  const work = listed?.items ?? []
  if (work.length) terminal.err(`Token ${plain(id)} started this work:\n${table(workColumns, work)}`)
  const asks = work.length > 0 && terminal.interactive && !options.yes
  const others = work.some(({ kind }) => kind === 'token') ? ', and revoke the listed tokens' : ''
  const question = `The token will be revoked. Also stop this work${others}?`
  const stop = options.stop ?? (asks && (await confirm(terminal, question)))
  await client.call('tokens.delete', { params, query: stop ? { stop: '1' } : {} })
  if (stop && listed && !work.length) return `Revoked token ${id}. It has no active work on record.`
  if (stop) return `Revoked token ${id}, and stopped the work that it started.`
  if (work.length || !listed)
    terminal.err(
      `${listed ? 'This work' : 'Any work that it started'} keeps running. To stop it, run: submarine account token revoke --stop ${plain(id)}\n`,
    )
  return `Revoked token ${id}.`
}

export function printNewToken(
  terminal: Terminal,
  options: CommonOptions,
  created: MadeToken,
  noun: string,
): void {
  print(terminal, options.output, created, () => `${created.token}\n`)
  terminal.err(
    `Copy the ${noun} now; it will not be shown again. ID: ${created.id}, expires: ${created.expires_at}\n`,
  )
}

/** Lists the actions of each kind, such as `experiment  read create edit`. */
function scopesText(): string {
  const verbs = new Map<string, string[]>()
  for (const action of actions) {
    const [kind = '', what = ''] = action.split(':')
    verbs.set(kind, [...(verbs.get(kind) ?? []), what])
  }
  return properties([...verbs].map(([kind, all]) => [`  ${kind}`, all.join(' ')]))
}

export const tokenColumns: Column<Token>[] = [
  { title: 'ID', cell: ({ id, current }) => id + (current ? ' (current)' : '') },
  { title: 'KIND', cell: ({ kind }) => kind },
  { title: 'USER', cell: ({ user }) => plain(user) },
  { title: 'NAME', cell: ({ name }) => plain(name) || '-' },
  { title: 'SCOPES', cell: ({ scopes }) => plain(scopes.join(' ')) },
  {
    title: 'LAST USED',
    cell: ({ last_used_at: at, address }) => (at ?? '-') + (at && address ? ` from ${plain(address)}` : ''),
  },
  { title: 'EXPIRES', cell: ({ expires_at }) => expires_at },
]
