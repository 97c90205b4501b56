import type { Command } from 'commander'
import type { Registry } from '../../contract/cluster/images.ts'
import { print } from '../output/print.ts'
import { type Column, plain, table } from '../output/table.ts'
import { UsageError } from '../failure.ts'
import { readInputFile } from '../input-file.ts'
import { askPassword, readLine } from '../prompt.ts'
import type { Terminal } from '../terminal.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../tool.ts'
import { describeArguments } from './help.ts'
import { collect } from './pages.ts'

interface AddOptions extends CommonOptions {
  user?: string
  passwordStdin?: boolean
  ca?: string
  insecure?: boolean
}

export function registryVerbs(program: Command, tool: Tool): void {
  const { terminal } = tool
  const registry = program.command('registry').description('Manage private image registries')
  verb(registry, 'add <host>', 'Add a registry, or replace its settings')
    .option('--user <name>', 'User name for the registry')
    .option('--password-stdin', 'Read the password from stdin')
    .option('--ca <file>', 'Trust this CA certificate (PEM) for the registry')
    .option('--insecure', 'Allow plain HTTP or an unverified TLS certificate')
    .action(async (host: string, options: AddOptions) => {
      const { user, insecure } = options
      if (options.passwordStdin && user === undefined)
        throw new UsageError('--password-stdin requires --user.')
      const ca = options.ca === undefined ? {} : { ca: String(await readInputFile(terminal, options.ca)) }
      const secret = user === undefined ? {} : { user, password: await passwordOf(terminal, options) }
      const body = { host, ...secret, ...ca, ...(insecure ? { insecure } : {}) }
      await connected(tool, options, async ({ client }) => {
        const added = await client.call('registries.add', { body })
        print(terminal, options.output, added, () => registryTable([added]))
      })
    })
  readVerb(registry, 'list', 'List registries').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const page = await collect((query) =>
        client.call('registries.list', { query: { ...query, ...consistencyOf(options) } }),
      )
      print(terminal, options.output, page, () => registryTable(page.items))
    }),
  )
  verb(registry, 'remove <host>', 'Remove a registry and its credentials').action(
    (host: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        await client.call('registries.remove', { params: { host } })
        print(terminal, options.output, { host, removed: true }, () => `${plain(host)} removed\n`)
      }),
  )
  describeArguments(registry, { host: 'HOST or HOST:PORT, as it appears in image names' })
}

async function passwordOf(terminal: Terminal, options: AddOptions): Promise<string> {
  if (options.passwordStdin) return readLine(terminal)
  if (terminal.interactive) return askPassword(terminal, 'Password: ')
  throw new UsageError('Cannot prompt for a password without a terminal.', 'Use --password-stdin.')
}

function registryTable(registries: readonly Registry[]): string {
  const columns: Column<Registry>[] = [
    { title: 'HOST', cell: ({ host }) => plain(host) },
    { title: 'USER', cell: ({ user }) => plain(user ?? '-') },
    {
      title: 'TRUST',
      cell: ({ ca, insecure }) => (insecure ? 'insecure' : ca ? 'custom CA' : 'system CAs'),
    },
    { title: 'ADDED', cell: ({ added_at, added_by }) => `${added_at} by ${plain(added_by)}` },
  ]
  return table(columns, registries)
}
