import type { Command } from 'commander'
import type { Client } from '../../contract/api/client.ts'
import { counted } from '../../contract/grammar/counted.ts'
import type { Authority } from '../../contract/api/objects.ts'
import type { Reservation } from '../../contract/workload/scheduling.ts'
import { eventSearch } from '../../contract/grammar/word-search.ts'
import { UsageError } from '../failure.ts'
import { followMembers } from '../connection/follow-members.ts'
import { formatFingerprint } from '../connection/trust.ts'
import { clusterDetails, eventLine, nodeDetails, nodeTable } from '../output/describe.ts'
import { print, printItem } from '../output/print.ts'
import { plain, properties } from '../output/table.ts'
import { agree, confirm } from '../prompt.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../tool.ts'
import { watchEvents } from '../connection/watch.ts'
import { learnMembers } from '../connection/open.ts'
import { collect } from './pages.ts'
import { wholeOption } from './options.ts'
import { nodeLogVerb } from './node-log.ts'
import { loadVerb, nodeOperationVerbs } from './node-operations.ts'
import { backupVerbs } from './backup.ts'
import { hostVerbs } from './hosts.ts'
import { monitoringVerbs } from './monitoring.ts'
import { recoveryVerbs } from './recovery.ts'

export function clusterVerbs(program: Command, tool: Tool): void {
  const cluster = program.command('cluster').description('the cluster as a whole')
  readVerb(cluster, 'status', 'members, leader, health').action((options: CommonOptions) =>
    connected(tool, options, async (connection) => {
      const status = await connection.client.call('cluster.get', { query: consistencyOf(options) })
      await followMembers(tool.terminal, connection)
      print(tool.terminal, options.output, status, () => clusterDetails(tool.terminal, status))
    }),
  )
  verb(cluster, 'token', 'a one-use token with which one host joins').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const made = await client.call('joinTokens.create', {})
      print(tool.terminal, options.output, made, () =>
        properties([
          ['token', made.token],
          ['expires', made.expires_at],
        ]),
      )
      tool.terminal.err(
        `On the new host, run:\n  submarine agent start --data /var/lib/submarine --join ${made.token}\n`,
      )
    }),
  )
  verb(cluster, 'voters <most>', 'how many hosts vote on changes at most: 3, 5 or 7 (at first 5)').action(
    (text: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const most = ([3, 5, 7] as const).find((count) => String(count) === text)
        if (!most) throw new UsageError('expected 3, 5 or 7')
        const limit = await client.call('cluster.set_voters', { body: { most } })
        print(tool.terminal, options.output, limit, () => `At most ${limit.most} hosts vote.\n`)
      }),
  )
  verb(cluster, 'rotate-key', 'replace the key that protects secrets; all voters must be up').action(
    (options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        await client.call('cluster.rotate_key', {})
        const done = 'The cluster key was replaced; secrets and other credentials are kept by the new one.\n'
        print(tool.terminal, options.output, { rotated: true }, () => done)
      }),
  )
  hostVerbs(program, cluster, tool)
  authorityVerb(cluster, tool)
  monitoringVerbs(cluster, tool)
  backupVerbs(cluster, tool)
  recoveryVerbs(cluster, tool)
}

export function nodeVerbs(program: Command, tool: Tool): void {
  const node = program.command('node').description('hosts of the cluster')
  readVerb(node, 'list', 'all nodes with their live figures').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const page = await collect((query) =>
        client.call('nodes.list', { query: { ...query, ...consistencyOf(options) } }),
      )
      print(tool.terminal, options.output, page, () => nodeTable(tool.terminal, page.items))
    }),
  )
  readVerb(node, 'get <name>', 'one node, by name or id').action((name: string, options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const found = await client.call('nodes.get', { params: { node: name }, query: consistencyOf(options) })
      const its = await reservationsOn(client, found.id, options)
      print(tool.terminal, options.output, found, () => nodeDetails(tool.terminal, found, its))
    }),
  )
  loadVerb(node, tool)
  nodeLogVerb(node, tool)
  nodeOperationVerbs(node, tool)
  verb(node, 'remove <name>', 'remove a node for good, by name or id; its agent stops and cannot come back')
    .option(
      '--force',
      'although it runs tasks (they count as failed) or holds the only copy of something, or is reserved',
    )
    .option('--yes', 'do not ask')
    .action((name: string, options: CommonOptions & { force?: boolean; yes?: boolean }) =>
      connected(tool, options, async ({ client }) => {
        // Looked up first: a repeat after an answer that was lost would find nothing.
        const found = await client.call('nodes.get', { params: { node: name } })
        const ends = found.tasks ? `, ends ${counted(found.tasks, 'task')} there` : ''
        const question = () =>
          confirm(tool.terminal, `This removes ${plain(found.name)} (${found.id}) for good${ends}. Go on?`)
        await agree(tool.terminal, 'node remove', { yes: options.yes, question })
        const left = (await client.call('cluster.get', {})).members.length - 1
        const reserved = options.force ? await reservationsOn(client, found.id, options) : []
        const query = { force: options.force ? ('1' as const) : ('0' as const) }
        await client.call('nodes.remove', { params: { node: found.name }, query })
        const removed = { id: found.id, name: found.name, removed: true }
        print(tool.terminal, options.output, removed, () => `${plain(found.name)} (${found.id}) removed\n`)
        for (const { name: of, nodes } of reserved)
          tool.terminal.err(
            `The reservation ${plain(of)} ${nodes.length > 1 ? 'goes on without it' : 'ends with it'}.\n`,
          )
        if (left === 2) tool.terminal.err(twoLeft)
        if (found.role === 'voter') tool.terminal.err(keysOf(found.name))
      }),
    )
}

/** Those that are not over; none for a token that is for nodes alone. */
async function reservationsOn(client: Client, node: string, options: CommonOptions): Promise<Reservation[]> {
  const all = await collect((query) =>
    client.call('reservations.list', { query: { ...query, ...consistencyOf(options) } }),
  ).catch(() => undefined)
  return (
    all?.items.filter(({ nodes, ends_at }) => nodes.includes(node) && Date.parse(ends_at) > Date.now()) ?? []
  )
}

function authorityVerb(cluster: Command, tool: Tool): void {
  verb(cluster, 'rotate-ca', "replace the authority that signs the agents' certificates")
    .option('--finish', 'the old one counts no more, although some nodes have no new certificate yet')
    .option('--status', 'replace nothing: tell which one counts, and which nodes lack a certificate of it')
    .action((options: CommonOptions & { finish?: boolean; status?: boolean }) =>
      connected(tool, options, async ({ client }) => {
        if (options.finish && options.status) throw new UsageError('give --finish or --status, not both')
        const changing = options.finish ? 'cluster.finish_ca' : 'cluster.rotate_ca'
        const route = options.status ? 'cluster.authority' : changing
        const authority = await client.call(route, {})
        print(tool.terminal, options.output, authority, () => authorityText(authority))
      }),
    )
}

function authorityText({ ca_sha256, former_sha256, waiting }: Authority): string {
  const known = `The cluster's CA certificate has the SHA-256 fingerprint\n  ${formatFingerprint(ca_sha256)}\n`
  if (former_sha256 === null) return `${known}The old one counts no more.\n`
  const names = plain(waiting.join(', '))
  return `${known}The old one counts until all nodes have new certificates, in a moment where agents run: ${names}.\n`
}

const twoLeft =
  'Two hosts are left. Only one of them votes, and it may not fail: `submarine cluster status` tells which. With a third, any one may.\n'

/** A voter's disk holds what opens every secret, and what signs certificates in anybody's name. */
const keysOf = (name: string) =>
  `${plain(name)} was a voter: its disk holds the cluster key, and with it the key of the certificate authority. If anybody else may\n` +
  'come by that disk, run `submarine cluster rotate-key` and `submarine cluster rotate-ca`, and replace the secrets that they could\n' +
  'have read (docs/secrets.md).\n'

export function eventVerbs(program: Command, tool: Tool): void {
  const event = program.command('event').description('what happened')
  readVerb(event, 'list', 'what happened in the cluster, oldest first')
    .option('-w, --watch', 'go on with what happens from now')
    .option('--limit <n>', 'how many of the newest', wholeOption(1, 10_000), 50)
    .option('--search <words>', 'only those with these words, such as "gpu-2 unreachable" or node.drained')
    .action((options: CommonOptions & { watch?: boolean; limit: number; search?: string }) =>
      connected(tool, options, async (connection) => {
        const { client } = connection
        const { terminal } = tool
        const sought = options.search === undefined ? {} : { search: options.search }
        const page = await collect(
          (query) =>
            client.call('events.list', { query: { ...query, ...consistencyOf(options), ...sought } }),
          options.limit,
        )
        const items = page.items.toReversed()
        if (!options.watch)
          return print(terminal, options.output, { ...page, items }, () => items.map(eventLine).join(''))
        await learnMembers(connection)
        const show = (item: (typeof items)[number]) =>
          printItem(terminal, options.output, item, () => eventLine(item))
        items.forEach(show)
        const seen = new Set(items.map((item) => item.id))
        const isSought = eventSearch(options.search ?? '')
        for await (const item of watchEvents(client, page.resource_version, seen))
          if (isSought(item)) show(item)
      }),
    )
}
