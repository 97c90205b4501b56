import type { Command } from 'commander'
import type { KerberosSettings } from '../../../contract/cluster/kerberos.ts'
import { print } from '../../output/print.ts'
import { type Column, plain, table } from '../../output/table.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'
import { describeArguments } from '../help/help.ts'
import { deleteVerb } from '../standard.ts'
import { ProblemError } from '../../../contract/api/problem.ts'

interface SetOptions extends CommonOptions {
  kdc: string[]
  domain?: string[]
}

export function kerberosVerbs(parent: Command, tool: Tool): void {
  const { terminal } = tool
  const kerberos = parent
    .command('kerberos')
    .description('Manage the Kerberos realms that tasks can get tickets for')
  readVerb(kerberos, 'list', 'List Kerberos realms and their KDCs').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const now = await client.call('kerberos.get', { query: consistencyOf(options) })
      print(terminal, options.output, now, () => realmTable(now))
    }),
  )
  verb(kerberos, 'set <realm>', 'Add a Kerberos realm, or replace its settings')
    .requiredOption(
      '--kdc <host...>',
      'Key distribution centers (KDCs) as HOST or HOST:PORT, in the order to try them',
    )
    .option(
      '--domain <domain...>',
      'Hosts or domains that belong to the realm (.lab.example matches all hosts in that domain)',
    )
    .action((realm: string, options: SetOptions) =>
      connected(tool, options, async ({ client }) => {
        const before = await client.call('kerberos.get', {})
        const added = { realm, kdcs: options.kdc, domains: options.domain ?? [] }
        const realms = [...before.realms.filter((known) => known.realm !== realm), added]
        const now = await client.call('kerberos.set', { body: { realms } })
        print(terminal, options.output, now, () => realmTable(now))
      }),
    )
  deleteVerb(kerberos, tool, {
    noun: 'Kerberos realm',
    remove: async (client, realm) => {
      const before = await client.call('kerberos.get', {})
      const realms = before.realms.filter((known) => known.realm !== realm)
      if (realms.length === before.realms.length)
        throw new ProblemError('not_found', `Realm ${realm} not found.`)
      await client.call('kerberos.set', { body: { realms } })
    },
  })
  describeArguments(kerberos, { realm: 'Realm name, such as LAB.EXAMPLE' })
}

function realmTable({ realms }: KerberosSettings): string {
  const columns: Column<KerberosSettings['realms'][number]>[] = [
    { title: 'REALM', cell: ({ realm }) => plain(realm) },
    { title: 'KDCS', cell: ({ kdcs }) => plain(kdcs.join(', ')) },
    { title: 'DOMAINS', cell: ({ domains }) => plain(domains.join(', ') || '-') },
  ]
  return table(columns, realms)
}
