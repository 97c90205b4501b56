import type { Command } from 'commander'
import { originOf } from '../../../client/address.ts'
import {
  type Config,
  type Context,
  findContext,
  loadConfig,
  saveConfig,
  withContext,
} from '../../connection/config.ts'
import { connect } from '../../connection/open.ts'
import { trustedCa, type TrustOptions, withTrustOptions } from '../../connection/confirm-ca.ts'
import { readCa } from '../../../client/trust.ts'
import { print } from '../../output/print.ts'
import { plain, table } from '../../output/table.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, type Tool, withOutput } from '../../tool.ts'

export function contextVerbs(program: Command, tool: Tool): void {
  const { terminal } = tool
  const context = program.command('context').description('Manage contexts (saved cluster logins)')
  withTrustOptions(context.command('add'))
    .argument('<address>', 'HOST[:PORT] of any node')
    .description("Save a cluster's address and CA certificate without logging in, and switch to it")
    .action((address: string, options: TrustOptions) => addContext(terminal, address, options))
  withOutput(context.command('list'))
    .description('List contexts')
    .action(async (options: CommonOptions) => {
      const { current, contexts } = await loadConfig(terminal)
      const items = contexts.map(({ token, ca: _ca, ...rest }) => ({
        ...rest,
        current: rest.name === current,
        signed_in: token !== undefined,
      }))
      print(terminal, options.output, { items }, () =>
        table<(typeof items)[number]>(
          [
            { title: 'CURRENT', cell: (c) => (c.current ? '*' : '') },
            { title: 'NAME', cell: (c) => plain(c.name) },
            { title: 'USER', cell: (c) => plain(c.user ?? '-') },
            { title: 'LOGGED IN', cell: (c) => (c.signed_in ? 'yes' : 'no') },
            { title: 'ADDRESSES', cell: (c) => plain(c.addresses.join(' ')) },
          ],
          items,
        ),
      )
    })
  context
    .command('use')
    .argument('<name>', 'Context name')
    .description('Switch the current context')
    .action(async (name: string) => {
      const config = await loadConfig(terminal)
      config.current = findContext(config, name).name
      await saveConfig(terminal, config)
      terminal.err(`Switched to context ${name}.\n`)
    })
}

async function addContext(terminal: Terminal, address: string, options: TrustOptions): Promise<void> {
  const origin = originOf(address)
  const { pem: ca, sha256, public_origin } = await trustedCa(terminal, origin, options)
  const { client, transport } = connect(terminal, { addresses: [origin], ca, public_origin })
  const { cluster } = await client.call('version.get', {}).finally(() => transport.close())
  const config = await loadConfig(terminal)
  // Any server can claim a cluster's ID, so only the CA decides whether a saved token may go to this address.
  // A public server does not prove that the CA is its own, so it gets a context of its own.
  const same = config.contexts
    .filter((saved) => !public_origin || saved.public_origin === public_origin)
    .filter((saved) => saved.ca && readCa(saved.ca, saved.name).sha256 === sha256)
  const known = same.find(({ name }) => name === config.current) ?? same[0]
  const context: Context = known
    ? { ...known, addresses: [...new Set([origin, ...known.addresses])] }
    : { name: unusedName(config, cluster.name), cluster, addresses: [origin], ca, public_origin }
  await saveConfig(terminal, withContext(config, context))
  const next = context.token === undefined ? ' To log in, run: submarine login' : ''
  terminal.err(`Using cluster ${plain(cluster.name)} at ${origin}.${next}\n`)
}

function unusedName({ contexts }: Config, wanted: string): string {
  let name = wanted
  for (let number = 2; contexts.some((context) => context.name === name); number++)
    name = `${wanted}-${number}`
  return name
}
