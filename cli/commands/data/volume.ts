import type { Command } from 'commander'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { unlimitedVolumeBytes, type Volume } from '../../../contract/kinds/volume.ts'
import { Exit, exitCode } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { type Column, plain, table } from '../../output/table.ts'
import { localTime } from '../../output/time.ts'
import { confirmIfInteractive, yesOption } from '../../prompt.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { bytesOption, integerOption } from '../options.ts'
import { collect } from '../pages.ts'
import type { KindCommand } from '../kind-command.ts'
import { downloadTo, fileColumns, trimmed } from './tree-files.ts'

const volumeArgument = ['<name>', 'Name of the volume (NAME or OWNER/NAME)'] as const
const conflictId = integerOption(1, Number.MAX_SAFE_INTEGER)
const conflictOption = [
  '--conflict <id>',
  'Read this conflict copy instead of the last sync',
  conflictId,
] as const

interface FileOptions extends CommonOptions {
  conflict?: number
  recursive?: boolean
  to?: string
}

export const volumeCommand: KindCommand<'volume'> = {
  summary: 'Manage volumes (directories that outlive experiments)',
  columns: [
    {
      title: 'USED',
      cell: ({ used_bytes, size }) =>
        formatBytes(used_bytes) + (size < unlimitedVolumeBytes ? ` / ${formatBytes(size)}` : ''),
    },
    { title: 'STATE', cell: ({ state }) => state.replace('_', ' ') },
    { title: 'NODE', cell: ({ node, shared_path }) => (shared_path ? 'shared' : plain(node ?? '-')) },
    { title: 'SYNCED', cell: ({ synced_at }) => (synced_at ? localTime(synced_at) : '-') },
    { title: 'CONFLICTS', cell: ({ conflicts }) => conflicts.map(({ id }) => id).join(', ') || '-' },
  ],
  details: ({ id, team, team_writable, shared_path }) =>
    (team && team_writable
      ? `\nMembers of team ${plain(team)} mount it with --volume ${plain(id)}:TARGET. The team's quota pays.\n`
      : '') +
    (shared_path ? `\nStored in ${plain(shared_path)} on shared storage. The cluster keeps no copy.\n` : ''),
  addVerbs(group, tool, show) {
    verb(
      group,
      'set',
      'Create a volume, or change its size\n\nMount it with `submarine run --volume NAME:TARGET`.',
    )
      .argument(...volumeArgument)
      .option('--size <size>', 'Size limit, such as 50Gi (default for a new volume: 10Gi)', bytesOption)
      .option('--team <name>', 'Let the members of a team read the new volume')
      .option('--team-writable', "Let them also mount and change it; the team's quota pays")
      .option('--description <text>', 'Description')
      .action(
        (
          volume: string,
          options: CommonOptions & {
            size?: number
            team?: string
            teamWritable?: boolean
            description?: string
          },
        ) =>
          connected(tool, options, async ({ client }) => {
            const { size, team, teamWritable, description } = options
            const body = { size, team, team_writable: teamWritable, description }
            show(await client.call('volumes.put', { params: { volume }, body }), options)
          }),
      )
    filesVerb(group, tool)
    downloadVerb(group, tool)
    conflictVerbs(group, tool)
  },
}

/** Says so if the volume may have newer files than the ones that can be read. */
function noteAge({ terminal }: Tool, { state, synced_at, has_newer_files, warning }: Volume): void {
  if (!has_newer_files) return
  const age = synced_at
    ? `These are the files of the sync at ${localTime(synced_at)}, and the volume may have newer ones.`
    : 'The volume has not been synced yet.'
  const next =
    state === 'unreachable' ? 'Its node is unreachable.' : 'It is synced when a job that writes to it ends.'
  terminal.err(`${terminal.paint('yellow', 'warning:')} ${age} ${warning ? plain(warning.message) : next}\n`)
}

function filesVerb(group: Command, tool: Tool): void {
  verb(group, 'files', 'List the files of a volume, as of its last sync')
    .argument(...volumeArgument)
    .argument('[path]', 'Directory or file (default: the top level)')
    .option('-r, --recursive', 'Include the contents of subdirectories')
    .option(...conflictOption)
    .action((volume: string, at: string | undefined, options: FileOptions) =>
      connected(tool, options, async (connection) => {
        const { conflict, recursive } = options
        const selection = { path: trimmed(at), conflict, list: recursive ? 'all' : 'children' } as const
        const files = await collect((page) =>
          connection.client.call('volumes.files', { params: { volume }, query: { ...page, ...selection } }),
        )
        if (conflict === undefined)
          noteAge(tool, await connection.client.call('volumes.get', { params: { volume } }))
        print(tool.terminal, options.output, files, () => table(fileColumns, files.items))
      }),
    )
}

function downloadVerb(group: Command, tool: Tool): void {
  verb(group, 'download', 'Download a file of a volume, or a directory as a tar file')
    .argument(...volumeArgument)
    .argument('[path]', 'File or directory (default: the whole volume)')
    .option('--to <file>', 'Local file to create (default: the same name in the working directory)')
    .option(...conflictOption)
    .action((volume: string, given: string | undefined, options: FileOptions) =>
      connected(tool, options, async (connection) => {
        const at = trimmed(given)
        const request = { params: { volume }, query: { path: at, conflict: options.conflict } }
        const { client } = connection
        const { items } = await client.call('volumes.files', {
          ...request,
          query: { ...request.query, page_size: 1 },
        })
        const what = { name: at ?? volume, isFile: !!at && items[0]?.path === at }
        const found = await client.call('volumes.get', { params: { volume } })
        await downloadTo(tool, options, what, (input) =>
          client.raw('volumes.download', { ...request, ...input }),
        )
        const { warning } = found.conflicts.find(({ id }) => id === options.conflict) ?? found
        if (warning && !what.isFile)
          throw new Exit(
            exitCode.failure,
            `The download may be incomplete. ${plain(warning.message)}\n${options.conflict ? 'Ask an admin for the rest, which is still on its node.' : 'To read the rest, mount the volume in a job or session.'}`,
          )
        if (options.conflict === undefined) noteAge(tool, found)
      }),
    )
}

const conflictColumns: Column<Volume['conflicts'][number]>[] = [
  { title: 'ID', cell: ({ id }) => String(id) },
  { title: 'NODE', cell: ({ node }) => plain(node) },
  { title: 'CREATED', cell: ({ created_at }) => localTime(created_at) },
  { title: 'SIZE', cell: ({ bytes }) => (bytes === null ? '-' : formatBytes(bytes)) },
  {
    title: 'STATE',
    cell: ({ bytes, warning }) =>
      bytes === null ? 'waiting for the node' : plain(warning?.message ?? 'saved'),
  },
]

function conflictVerbs(group: Command, tool: Tool): void {
  verb(group, 'conflicts', 'List the conflict copies of a volume: files that a lost node had not synced')
    .argument(...volumeArgument)
    .action((volume: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const { conflicts: items } = await client.call('volumes.get', { params: { volume } })
        print(tool.terminal, options.output, { items }, () => table(conflictColumns, items))
      }),
    )
  verb(group, 'delete-conflict', 'Delete a conflict copy')
    .argument(...volumeArgument)
    .argument('<id>', 'ID of the conflict copy', conflictId)
    .option(...yesOption)
    .action((volume: string, id: number, options: CommonOptions & { yes?: boolean }) =>
      connected(tool, options, async ({ client }) => {
        const what = `conflict copy ${id} of volume ${plain(volume)}`
        await confirmIfInteractive(tool.terminal, `Delete ${what}? This cannot be undone.`, options.yes)
        await client.call('volumes.delete_conflict', { params: { volume, conflict: String(id) } })
        print(
          tool.terminal,
          options.output,
          { volume, conflict: id, deleted: true },
          () => `Deleted ${what}.\n`,
        )
      }),
    )
}
