import type { Command } from 'commander'
import type { Client } from '../../../contract/api/client.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import type { Reason } from '../../../contract/api/reason.ts'
import { experimentTable } from '../../output/experiment-table.ts'
import { print } from '../../output/print.ts'
import { type Column, plain, table } from '../../output/table.ts'
import { isActive } from '../../serving/replicas.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool } from '../../tool.ts'
import { integerOption } from '../options.ts'
import { collect, listAll } from '../pages.ts'
import { shortReason } from '../../../contract/messages/waiting.ts'
import { isFinal } from '../../../contract/workload/states.ts'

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
    'List your active experiments, notebooks and endpoints\n\nUnfinished builds are listed too. JSON and YAML have the lists `items` (experiments), `notebooks`, `endpoints` and `builds`. To include other users, run `submarine experiment list`.',
  )
    .option('-a, --all', 'Include finished experiments')
    .option('-q, --quiet', 'Print only the IDs of the experiments')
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
        const servers = options.quiet ? undefined : await serversOf(client, owner, options)
        print(terminal, options.output, { ...page, ...servers }, () =>
          servers
            ? experimentTable(terminal, page.items) + serverTable(servers)
            : page.items.map(({ id }) => `${id}\n`).join(''),
        )
        if (page.next_page_token !== null)
          terminal.err('More experiments exist. Increase --limit to see them.\n')
      }),
    )
}

interface Server {
  readonly name: string
  readonly kind: string
  readonly state: string
  readonly nodes: readonly (string | null)[]
  readonly reason: Reason | null
}

const serverColumns: Column<Server>[] = [
  { title: 'KIND', cell: ({ kind }) => kind },
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'STATE', cell: ({ state }) => state },
  { title: 'NODE', cell: ({ nodes }) => [...new Set(nodes.filter(Boolean))].join(',') || '-' },
  { title: 'DETAILS', cell: ({ reason }) => plain(reason ? (shortReason(reason) ?? reason.message) : '-') },
]

/** Lists the user's notebook sessions, endpoints and builds that hold or wait for resources. */
async function serversOf(client: Client, owner: string, options: CommonOptions) {
  const query = consistencyOf(options)
  // The token may not be allowed to list them.
  const ifForbidden = (error: unknown) => {
    if (error instanceof ProblemError && error.code === 'forbidden') return { items: [] }
    throw error
  }
  const [sessions, endpoints, builds] = await Promise.all([
    client.call('sessions.list', { query }).catch(ifForbidden),
    listAll(client, 'endpoints.list', { local: options.local ?? false }).catch(ifForbidden),
    client.call('kernels.list', { query }).catch(ifForbidden),
  ])
  return {
    notebooks: sessions.items.filter(
      (one) => one.owner === owner && one.state !== 'stopped' && one.state !== 'failed',
    ),
    endpoints: endpoints.items.filter((one) => one.owner === owner && one.replicas.some(isActive)),
    builds: builds.items.filter((one) => one.owner === owner && !isFinal(one.state)),
  }
}

function serverTable({ notebooks, endpoints, builds }: Awaited<ReturnType<typeof serversOf>>): string {
  const rows: Server[] = [
    ...notebooks.map((one) => ({ ...one, kind: 'notebook', nodes: [one.cluster ?? one.node] })),
    ...endpoints.map((one) => ({
      ...one,
      kind: 'endpoint',
      nodes: one.replicas.filter(isActive).map(({ cluster, node }) => cluster ?? node),
    })),
    // Only its ID finds a build.
    ...builds.map((one) => ({ ...one, kind: 'build', name: one.id, nodes: [] })),
  ]
  return rows.length ? `\n${table(serverColumns, rows)}` : ''
}
