import type { Command } from 'commander'
import type { Client } from '../../contract/api/client.ts'
import { experimentTable } from '../output/experiment-table.ts'
import { print } from '../output/print.ts'
import { isActive } from '../serving/replicas.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool } from '../tool.ts'
import { integerOption } from './options.ts'
import { collect } from './pages.ts'

interface PsOptions extends CommonOptions {
  all?: boolean
  quiet?: boolean
  limit?: number
}

export function psVerb(program: Command, tool: Tool): void {
  const { terminal } = tool
  readVerb(
    program,
    'ps',
    'List your pending and running experiments\n\nTo include other users, run `submarine experiment list`.',
  )
    .option('-a, --all', 'Include finished experiments')
    .option('-q, --quiet', 'Print only the IDs')
    .option(
      '--limit <n>',
      'Maximum number of experiments (default: 100 with --all)',
      integerOption(1, 100_000),
    )
    .action((options: PsOptions) =>
      connected(tool, options, async ({ client, user }) => {
        // A token from the environment may belong to another user than the saved login.
        const owner =
          (terminal.env.SUBMARINE_TOKEN ? undefined : user) ?? (await client.call('me.get', {})).name
        const filter = {
          owner,
          active: options.all ? '0' : '1',
          top_level: options.all ? '1' : '0',
          ...consistencyOf(options),
        } as const
        const page = await collect(
          (query) => client.call('experiments.list', { query: { ...query, ...filter } }),
          options.limit ?? (options.all ? 100 : Infinity),
        )
        print(terminal, options.output, page, () =>
          options.quiet
            ? page.items.map(({ id }) => `${id}\n`).join('')
            : experimentTable(terminal, page.items),
        )
        if (page.next_page_token !== null)
          terminal.err('More experiments exist. Increase --limit to see them.\n')
        if (options.output === 'table' && !options.quiet)
          terminal.err(await endpointsNote(client, owner, options))
      }),
    )
}

/** Endpoints hold resources too. The token may not be allowed to list them. */
async function endpointsNote(client: Client, owner: string, options: CommonOptions): Promise<string> {
  const query = { page_size: 1000, ...consistencyOf(options) }
  const { items } = await client.call('endpoints.list', { query }).catch(() => ({ items: [] }))
  const names = items
    .filter((one) => one.owner === owner && one.replicas.some(isActive))
    .map(({ name }) => name)
  return names.length ? `Your active endpoints: ${names.join(', ')}. See \`submarine endpoint list\`.\n` : ''
}
