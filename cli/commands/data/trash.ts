import { type Command, Option } from 'commander'
import { DeletionKind, type DeletionPlan, type TrashEntry } from '../../../contract/data/deletion.ts'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { UsageError } from '../../failure.ts'
import { kindText } from '../../output/deletion-plan.ts'
import { print, printItem } from '../../output/print.ts'
import { type Column, plain, table } from '../../output/table.ts'
import { ago, localTime } from '../../output/time.ts'
import { confirmationRequired } from '../../prompt.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { deleteWithPlan, type DeletionOptions, deletionOptions } from '../deletion.ts'
import { oneOf } from '../options.ts'
import { listAll } from '../pages.ts'

const columns: Column<TrashEntry>[] = [
  { title: 'ID', cell: ({ id }) => plain(id) },
  { title: 'KIND', cell: ({ kind }) => kindText(kind) },
  { title: 'NAME', cell: ({ name }) => plain(name) },
  { title: 'OWNER', cell: ({ owner }) => plain(owner) },
  { title: 'SIZE', cell: ({ bytes }) => formatBytes(bytes) },
  {
    title: 'DELETED',
    cell: ({ deleted_at, deleted_by }) =>
      `${ago(deleted_at)} ago${deleted_by ? ` by ${plain(deleted_by.replace(/^user:/, ''))}` : ''}`,
  },
  { title: 'EXPIRES', cell: ({ expires_at }) => localTime(expires_at) },
  { title: 'DETAIL', cell: ({ detail }) => plain(detail ?? '-') },
]

export function trashVerbs(program: Command, tool: Tool): void {
  const trash = program.command('trash').description('Restore deleted work, or free its space')
  verb(trash, 'list', 'List the deleted work that you can restore, newest first')
    .option('--owner <user>', 'Filter by owner')
    .option('--kind <kind>', 'Filter by kind, such as experiment or dataset', oneOf(DeletionKind.options))
    .action(({ owner, kind, ...options }: CommonOptions & { owner?: string; kind?: DeletionKind }) =>
      connected(tool, options, async ({ client }) => {
        const page = await listAll(client, 'trash.list', {}, { owner, kind })
        print(tool.terminal, options.output, page, () => table(columns, page.items))
      }),
    )
  restoreVerb(trash, tool)
  emptyVerb(trash, tool)
}

function restoreVerb(trash: Command, tool: Tool): void {
  verb(trash, 'restore', 'Restore deleted work with its content and shares')
    .argument('<entries...>', 'IDs from `submarine trash list`, or unique names (NAME or OWNER/NAME)')
    .option('--name <name>', 'New name, if the old one is taken')
    .action((entries: string[], { name, ...options }: CommonOptions & { name?: string }) => {
      if (entries.includes('')) throw new UsageError('Nothing was restored, because a name is empty.')
      if (name !== undefined && entries.length > 1)
        throw new UsageError('--name applies to only one entry.', 'Restore the entries one at a time.')
      return connected(tool, options, async ({ client }) => {
        for (const entry of entries) {
          const restored = await client.call('trash.restore', { params: { entry }, body: { name } })
          const line = `Restored ${kindText(restored.kind)} ${plain(restored.name)}.\n`
          printItem(tool.terminal, options.output, restored, () => line)
        }
      })
    })
}

function emptyVerb(trash: Command, tool: Tool): void {
  const { terminal } = tool
  const command = verb(trash, 'empty', 'Permanently delete entries of the trash, and free their space')
    .argument('[entries...]', 'IDs or names from `submarine trash list` (default: all that you own)')
    .option('--owner <user>', "Delete this user's entries")
    .addOption(
      new Option('-a, --all', "Delete all entries that you can list, also other users'").conflicts('owner'),
    )
  type EmptyOptions = DeletionOptions & { owner?: string; all?: boolean }
  deletionOptions(command, ['force', 'permanent']).action((entries: string[], options: EmptyOptions) => {
    const owner = options.all ? '*' : options.owner
    if (entries.length && owner !== undefined)
      throw new UsageError('Cannot combine entries with --owner or --all.')
    // In a script, an unset variable would otherwise turn `trash empty $ID` into emptying everything.
    if (!entries.length && !terminal.interactive && !options.yes && !options.dryRun)
      throw confirmationRequired('Emptying the trash')
    return connected(tool, options, async ({ client }) => {
      const refs = entries.length ? entries : [`user:${owner ?? (await client.call('me.get', {})).name}`]
      const targets = refs.map((ref) => ({ kind: 'trash' as const, ref }))
      if (!entries.length && owner === undefined) {
        const { items } = await client.call('trash.list', {})
        if (items.some((entry) => !refs.includes(`user:${entry.owner}`)))
          terminal.err("Other users' entries stay. To include them, add --all.\n")
      }
      await deleteWithPlan(terminal, client, targets, options, { describe: entriesText })
    })
  })
}

function entriesText({ objects }: DeletionPlan): string {
  const count = objects.reduce((sum, object) => sum + object.count, 0)
  return `${count} ${count === 1 ? 'entry' : 'entries'} from the trash`
}
