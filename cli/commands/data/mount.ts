import type { Command } from 'commander'
import type { AllowedMount } from '../../../contract/cluster/policy.ts'
import { print } from '../../output/print.ts'
import { type Column, plain, table } from '../../output/table.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool } from '../../tool.ts'

export function mountVerbs(parent: Command, tool: Tool): void {
  const mount = parent.command('mount').description('Show the host directories that you can mount')
  readVerb(
    mount,
    'list',
    'List the host directories that you can mount\n\nMount one, or any path below it, with `submarine run --mount`.',
  ).action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const page = await client.call('mounts.list', { query: consistencyOf(options) })
      print(tool.terminal, options.output, page, () =>
        page.items.length
          ? table(columns, page.items)
          : 'No host directories are allowed for you. Ask an admin to add one with `submarine admin policy set`.\n',
      )
    }),
  )
}

const columns: Column<AllowedMount>[] = [
  { title: 'PATH', cell: ({ path }) => plain(path) },
  { title: 'ACCESS', cell: ({ read_only }) => (read_only ? 'read-only' : 'read-write') },
  { title: 'NODES', cell: ({ nodes }) => plain(nodes.join(', ')) || '-' },
]
