import { type Command, Option } from 'commander'
import { categoryLabel } from '../../../contract/cluster/data.ts'
import type { Client } from '../../../contract/api/client.ts'
import {
  diskGroups,
  type DiskShare,
  type StorageReport,
  type StorageUsage,
} from '../../../contract/cluster/storage.ts'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { print } from '../../output/print.ts'
import { plain, table } from '../../output/table.ts'
import { type CommonOptions, connected, readVerb, type Tool, verb } from '../../tool.ts'
import { describeArguments } from '../help/help.ts'
import { retentionVerbs } from '../experiments/retention.ts'
import { listAll } from '../pages.ts'
import { yesOption } from '../../prompt.ts'

/** Adds the verbs of `submarine storage` that concern the nodes' own disks. */
export function diskUsageVerbs(storage: Command, tool: Tool): void {
  const { terminal } = tool
  readVerb(storage, 'usage [user]', 'Show disk usage, the quota and the largest objects')
    .option('-a, --all', 'List the usage of every user; only admins see other users')
    .addOption(
      new Option(
        '--of <object>',
        'List the largest directories of an experiment, model:NAME, dataset:NAME or volume:NAME',
      ).conflicts('all'),
    )
    .action((user: string | undefined, options: CommonOptions & { all?: boolean; of?: string }) =>
      connected(tool, options, async ({ client }) => {
        if (options.all) {
          const page = await listAll(client, 'storage.list', options)
          return print(terminal, options.output, page, () =>
            usageTable(page.items.toSorted((a, b) => b.used - a.used)),
          )
        }
        const report = await client.call('storage.get', {
          params: await userOrSelf(client, user),
          query: { of: options.of },
        })
        print(terminal, options.output, report, () =>
          report.directories
            ? directoryTable(report.directories)
            : usageTable([report]) + largestTable(report),
        )
      }),
    )
  verb(
    storage,
    'prune [user]',
    'Delete uploads that no experiment uses\n\nUnused uploads are also deleted automatically after a day. An upload that is in progress has to start again.',
  )
    // The command asks nothing, but scripts pass this option to everything that deletes.
    .addOption(new Option(...yesOption).hideHelp())
    .action((user: string | undefined, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const result = await client.call('storage.prune', { params: await userOrSelf(client, user) })
        print(terminal, options.output, result, () => `Freed ${formatBytes(result.freed)}\n`)
      }),
    )
  verb(
    storage,
    'disks',
    'Show stored data by team, user, category and node\n\nOnly admins see more than their own and their teams’ data.',
  ).action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const usage = await client.call('storage.disks', {})
      print(terminal, options.output, usage, () =>
        diskGroups.map((by) => diskTable(by, usage[by])).join('\n'),
      )
    }),
  )
  retentionVerbs(storage, tool)
  describeArguments(storage, { user: 'User name (default: you); only admins can name another user' })
}

const userOrSelf = async (client: Client, user: string | undefined) => ({
  user: user ?? (await client.call('me.get', {})).name,
})

const usageTable = (rows: readonly StorageUsage[]) =>
  table<StorageUsage>(
    [
      { title: 'USER', cell: (row) => plain(row.user) },
      { title: 'USED', cell: (row) => formatBytes(row.used) },
      { title: 'QUOTA', cell: (row) => formatBytes(row.limit) },
      { title: 'UPLOADS', cell: (row) => formatBytes(row.uploads) },
      { title: 'OUTPUTS', cell: (row) => formatBytes(row.outputs) },
      { title: 'VOLUMES', cell: (row) => formatBytes(row.volumes) },
      { title: 'MODELS', cell: (row) => formatBytes(row.models) },
      { title: 'IMAGES', cell: (row) => formatBytes(row.images) },
      { title: 'TRASH', cell: (row) => formatBytes(row.trash) },
    ],
    rows,
  )

function diskTable(group: string, rows: readonly DiskShare[]): string {
  const label = group === 'category' ? categoryLabel : plain
  const quota = ({ limit }: DiskShare) => (limit === null ? '' : ` of ${formatBytes(limit)}`)
  return table<DiskShare>(
    [
      { title: group.toUpperCase(), cell: (row) => label(row.name ?? '(none)') },
      { title: 'SIZE', cell: (row) => formatBytes(row.bytes) + quota(row) },
      { title: 'ON DISK', cell: (row) => formatBytes(row.disk_bytes) },
    ],
    rows,
  )
}

const directoryTable = (rows: NonNullable<StorageReport['directories']>) =>
  table<(typeof rows)[number]>(
    [
      { title: 'SIZE', cell: (row) => formatBytes(row.bytes) },
      { title: 'FILES', cell: (row) => String(row.files) },
      {
        title: 'IN',
        cell: ({ task, version, conflict }) =>
          task ?? (version ? `version ${version}` : conflict ? `conflict copy ${conflict}` : 'last sync'),
      },
      { title: 'DIRECTORY', cell: (row) => plain(row.path || '.') },
    ],
    rows,
  )

function largestTable({ largest, resources, used }: StorageReport): string {
  const experiments = table<StorageReport['largest'][number]>(
    [
      { title: 'ID', cell: (row) => row.id },
      { title: 'NAME', cell: (row) => plain(row.name) },
      { title: 'STATE', cell: (row) => row.state },
      { title: 'OUTPUTS', cell: (row) => formatBytes(row.outputs) },
      { title: 'CODE', cell: (row) => formatBytes(row.code) },
    ],
    largest,
  )
  const others = table<StorageReport['resources'][number]>(
    [
      { title: 'ID', cell: ({ kind, id }) => (kind === 'trash' ? id : `${kind}:${id}`) },
      { title: 'NAME', cell: (row) => plain(row.name) },
      { title: 'SIZE', cell: (row) => formatBytes(row.bytes) },
    ],
    resources,
  )
  const advice =
    '\nAdd `--of ID` to see the largest directories.\nTo delete only some outputs, run `submarine experiment delete ID --path PATH`.\nTo free up space, delete what you do not need, then run `submarine trash empty` and `submarine storage prune`.\n'
  return (
    (largest.length ? `\nLargest experiments:\n${experiments}` : '') +
    (resources.length ? `\nLargest models, datasets, volumes and trash entries:\n${others}` : '') +
    (used ? advice : '')
  )
}
