import type { Command } from 'commander'
import type { Client } from '../../../contract/api/client.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import type { MadeToken, Token } from '../../../contract/cluster/users.ts'
import { print } from '../../output/print.ts'
import { table } from '../../output/table.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { describeArguments } from '../help/help.ts'
import { integerOption } from '../options.ts'
import { printNewToken, tokenColumns } from '../account/token.ts'
import { deleteVerb } from '../standard.ts'
import { listAll } from '../pages.ts'

const scopes = ['endpoint:call']
const retainedTokens = 20
const columns = tokenColumns.filter(({ title }) => !['KIND', 'SCOPES'].includes(title))

async function listKeys(client: Client, filter: { user?: string } = {}, wanted = scopes) {
  const page = await listAll(client, 'tokens.list', {}, filter)
  return { ...page, items: page.items.filter((token) => token.scopes.join() === wanted.join()) }
}

/** Creates the short-lived API key for the `curl` line of `submarine serve`. */
export const createTrialKey = (client: Client) =>
  createTemporaryToken(client, { name: 'submarine serve', days: 7, scopes })

/**
 * Creates a token for a command to print. Only the most recently used of that name are retained, so that they cannot
 * exhaust the user's tokens. Returns undefined if the caller cannot create a token.
 */
export async function createTemporaryToken(
  client: Client,
  body: { name: string; days: number; scopes: string[] },
): Promise<MadeToken | undefined> {
  const usedAt = (key: Token) => key.last_used_at ?? key.created_at
  try {
    const keys = (await listKeys(client, {}, body.scopes)).items.filter(({ name }) => name === body.name)
    for (const { id } of keys.sort((a, b) => usedAt(b).localeCompare(usedAt(a))).slice(retainedTokens - 1))
      await client.call('tokens.delete', { params: { token: id } })
    return await client.call('tokens.create', { body })
  } catch (error) {
    if (error instanceof ProblemError) return undefined
    throw error
  }
}

export function apiKeyVerbs(parent: Command, tool: Tool): void {
  const { terminal } = tool
  const key = parent.command('api-key').description('Manage API keys, which can only call endpoints')
  verb(key, 'create <name>', 'Create an API key\n\nThe key is shown only once.')
    .option('--days <n>', 'Number of days until the key expires (default: 90)', integerOption(1, 3660))
    .action((name: string, { days, ...options }: CommonOptions & { days?: number }) =>
      connected(tool, options, async ({ client }) => {
        const body = { name, scopes, ...(days ? { days } : {}) }
        printNewToken(terminal, options, await client.call('tokens.create', { body }), 'key')
      }),
    )
  verb(key, 'list', 'List your API keys')
    .option('--user <name>', 'List another user\'s keys, or "*" for all users (admins only)')
    .action(({ user, ...options }: CommonOptions & { user?: string }) =>
      connected(tool, options, async ({ client }) => {
        const page = await listKeys(client, { user })
        print(terminal, options.output, page, () => table(columns, page.items))
      }),
    )
  deleteVerb(key, tool, {
    action: 'revoke',
    noun: 'API key',
    names: 'Names or IDs of the keys',
    remove: async (client, ref) => {
      const named = (await listKeys(client)).items.filter(({ name }) => name === ref)
      const hint = 'Use an ID from `submarine endpoint api-key list`.'
      if (named.length > 1) throw new ProblemError('conflict', `Several API keys are named ${ref}.`, { hint })
      await client.call('tokens.delete', { params: { token: named[0]?.id ?? ref } })
    },
  })
  describeArguments(key, { name: 'Name that identifies the key' })
}
