import { Argument, type Command } from 'commander'
import {
  type Expiry,
  type Retention,
  type RetentionKind,
  retentionKinds,
  type RetentionPreview,
} from '../../../contract/cluster/retention.ts'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { counted } from '../../../contract/grammar/counted.ts'
import { formatDuration } from '../../../contract/grammar/duration.ts'
import { UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { plain, table } from '../../output/table.ts'
import { confirmIfInteractive, yesOption } from '../../prompt.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'

type SetOptions = CommonOptions & { maxAge?: string; maxSize?: string; dryRun?: boolean; yes?: boolean }

export function retentionVerbs(storage: Command, tool: Tool): void {
  const { terminal } = tool
  const group = storage
    .command('retention')
    .description('Manage when logs, outputs, metrics, run artifacts and the trash expire')
  readVerb(group, 'get', 'Show the retention rules').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const rules = await client.call('retention.get', { query: consistencyOf(options) })
      print(terminal, options.output, rules, () => rulesTable(rules))
    }),
  )
  verb(group, 'set', 'Change a retention rule\n\nExpired data is deleted permanently. Try --dry-run first.')
    .addArgument(
      new Argument('<data>', 'Data that the rule applies to').choices([...retentionKinds, 'trash']),
    )
    .option(
      '--max-age <duration>',
      'Maximum time since the job ended (for trash: since the deletion), such as 90d, or "none"',
    )
    .option('--max-size <size>', 'Maximum total in the cluster, such as 2Ti, or "none"')
    .option('--dry-run', 'List the data that would be deleted, and change nothing')
    .option(...yesOption)
    .action((kind: RetentionKind | 'trash', options: SetOptions) =>
      connected(tool, options, async ({ client }) => {
        const [max_age, max_size] = [options.maxAge, options.maxSize].map((one) =>
          one === 'none' ? null : one,
        )
        if (max_age === undefined && max_size === undefined)
          throw new UsageError('Nothing to change.', 'Use --max-age or --max-size.')
        if (kind === 'trash' && (!max_age || max_size !== undefined))
          throw new UsageError(
            'The trash needs a maximum age, and has no maximum size.',
            'Use only --max-age, such as 7d.',
          )
        const body = { [kind]: { max_age, max_size } }
        const preview = await client.call('retention.preview', { body })
        if (options.dryRun) return print(terminal, options.output, preview, () => previewText(preview))
        if (preview.count)
          await confirmIfInteractive(terminal, `Permanently delete ${amountOf(preview)}?`, options.yes)
        const rules = await client.call('retention.set', { body })
        print(terminal, options.output, rules, () => rulesTable(rules))
      }),
    )
}

export function pinVerbs(experiment: Command, tool: Tool): void {
  for (const [name, pinned, help] of [
    ['pin', true, 'Exempt an experiment, pipeline or sweep from the retention rules'],
    ['unpin', false, 'Apply the retention rules to a pinned experiment again'],
  ] as const)
    verb(experiment, `${name} <id>`, help).action((id: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const edited = await client.call('experiments.edit', { params: { experiment: id }, body: { pinned } })
        const note = edited.expired ? ` (already expired: ${Object.keys(edited.expired).join(', ')})` : ''
        print(tool.terminal, options.output, edited, () => `${edited.id} ${name}ned${note}\n`)
      }),
    )
}

const limitText = (limit: number | null, format: (limit: number) => string) =>
  limit === null ? 'unlimited' : format(limit)

function rulesTable(rules: Retention): string {
  const rows: { data: string; max_age: number | null; max_size?: number | null }[] = Object.entries(
    rules,
  ).map(([data, rule]) => ({ data, ...rule }))
  return table(
    [
      { title: 'DATA', cell: ({ data }) => data },
      { title: 'MAX AGE', cell: ({ max_age }) => limitText(max_age, formatDuration) },
      { title: 'MAX SIZE', cell: ({ max_size = null }) => limitText(max_size, formatBytes) },
    ],
    rows,
  )
}

const amountOf = ({ count, bytes }: RetentionPreview) => `${counted(count, 'item')} (${formatBytes(bytes)})`

function previewText(preview: RetentionPreview): string {
  const items = table<Expiry>(
    [
      { title: 'ID', cell: (row) => row.id },
      { title: 'NAME', cell: (row) => plain(row.name) },
      { title: 'OWNER', cell: (row) => plain(row.owner) },
      { title: 'DATA', cell: (row) => row.kind },
      { title: 'SIZE', cell: (row) => formatBytes(row.bytes) },
    ],
    preview.items,
  )
  return `${preview.count ? items : ''}Dry run: ${amountOf(preview)} would be deleted.\n`
}
