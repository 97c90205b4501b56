import type { Command } from 'commander'
import { KerberosSettings } from '../../contract/cluster/kerberos.ts'
import { fieldErrors } from '../../contract/api/problem-schema.ts'
import { fieldLine } from '../field.ts'
import { SpecError, UsageError } from '../failure.ts'
import { print } from '../output/print.ts'
import { type Column, plain, table } from '../output/table.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../tool.ts'
import { describeArguments } from './help.ts'

interface SetOptions extends CommonOptions {
  kdc: string[]
  domain?: string[]
}

export function kerberosVerbs(program: Command, tool: Tool): void {
  const { terminal } = tool
  const kerberos = program
    .command('kerberos')
    .description('Manage the Kerberos realms that tasks can get tickets for')
  readVerb(kerberos, 'get', 'List Kerberos realms and their KDCs').action((options: CommonOptions) =>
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
      change(tool, options, ({ realms }) => [
        ...realms.filter((known) => known.realm !== realm),
        { realm, kdcs: options.kdc, domains: options.domain ?? [] },
      ]),
    )
  verb(kerberos, 'delete <realm>', 'Delete a Kerberos realm\n\nTasks no longer get tickets for it.').action(
    (realm: string, options: CommonOptions) =>
      change(tool, options, ({ realms }) => {
        if (!realms.some((known) => known.realm === realm))
          throw new UsageError(`Realm ${realm} not found.`, 'See `submarine kerberos get`.')
        return realms.filter((known) => known.realm !== realm)
      }),
  )
  describeArguments(kerberos, { realm: 'Realm name, such as LAB.EXAMPLE' })
}

async function change(
  tool: Tool,
  options: CommonOptions,
  changed: (now: KerberosSettings) => KerberosSettings['realms'],
): Promise<void> {
  await connected(tool, options, async ({ client }) => {
    const before = await client.call('kerberos.get', { query: {} })
    const parsed = KerberosSettings.safeParse({ realms: changed(before) })
    if (!parsed.success)
      throw new SpecError(
        'The realm settings are not valid.',
        fieldErrors(parsed.error).map((fault) => fieldLine(fault)),
      )
    const now = await client.call('kerberos.set', { body: parsed.data })
    print(tool.terminal, options.output, now, () => realmTable(now))
  })
}

function realmTable({ realms }: KerberosSettings): string {
  const columns: Column<KerberosSettings['realms'][number]>[] = [
    { title: 'REALM', cell: ({ realm }) => plain(realm) },
    { title: 'KDCS', cell: ({ kdcs }) => plain(kdcs.join(', ')) },
    { title: 'DOMAINS', cell: ({ domains }) => plain(domains.join(', ') || '-') },
  ]
  return table(columns, realms)
}
