import { type Command, InvalidArgumentError, Option } from 'commander'
import { usageGroups, type UsageReport, type UsageRow } from '../../../contract/cluster/queues.ts'
import { formatDuration } from '../../../contract/grammar/duration.ts'
import { UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { plain, table } from '../../output/table.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { definedFields } from '../partial-update.ts'
import { timelineText } from './timeline.ts'

type Group = (typeof usageGroups)[number]
interface UsageOptions extends CommonOptions {
  by: Group
  from?: string
  to?: string
  csv?: boolean
  timeline?: boolean
}

const dayOption = (text: string): string => {
  if (/^\d{4}-\d\d-\d\d$/.test(text) && !Number.isNaN(Date.parse(text))) return text
  throw new InvalidArgumentError('expected a date such as 2026-01-31.')
}

export function usageVerbs(parent: Command, tool: Tool): void {
  const { terminal } = tool
  verb(
    parent,
    'usage',
    'Report resource usage, cost, requests and tokens\n\nWASTED is the GPU-hours of attempts that failed, were preempted or were lost. IDLE is the GPU-hours in which allocated GPUs were not used. GIB-HOURS measures memory. MEAN-WAIT and MAX-WAIT are the time that GPU jobs spent in the queue.',
  )
    .addOption(
      new Option('--by <group>', 'Group the report by this field; "detail" groups by all of them')
        .choices(usageGroups)
        .default('user'),
    )
    .option(
      '--from <date>',
      'First day as YYYY-MM-DD, in UTC (default: the first day of this month; with --by month, that of 11 months ago)',
      dayOption,
    )
    .option('--to <date>', 'Last day as YYYY-MM-DD, in UTC (default: today)', dayOption)
    .option('--csv', 'Print the report as CSV')
    .addOption(
      new Option('--timeline', 'Show who held each GPU (default: in the last 24 hours)').conflicts([
        'by',
        'csv',
      ]),
    )
    .action((options: UsageOptions) =>
      connected(tool, options, async ({ client }) => {
        const { by, from, to } = options
        if (options.timeline) {
          const timeline = await client.call('usage.timeline', { query: timelineQuery(options) })
          return print(terminal, options.output, timeline, () => timelineText(timeline))
        }
        if (options.csv && options.output !== 'table')
          throw new UsageError('--csv and --output cannot be used together.', 'Use only one of them.')
        const query = { by, ...(from === undefined ? {} : { from }), ...(to === undefined ? {} : { to }) }
        if (options.csv) return terminal.out(await (await client.raw('usage.csv', { query })).text())
        const report = await client.call('usage.get', { query })
        print(terminal, options.output, report, () => usageTable(report, by))
      }),
    )
}

/** `--to` alone means that day. */
const timelineQuery = ({ to, from = to }: UsageOptions) =>
  definedFields({
    from: from && `${from}T00:00:00Z`,
    to: to && new Date(Date.parse(to) + 86_400_000).toISOString(),
  })

const columnsBy: Record<Group, readonly ('day' | 'month' | 'user' | 'team' | 'workload' | 'endpoint')[]> = {
  user: ['user'],
  team: ['team'],
  workload: ['user', 'workload'],
  endpoint: ['endpoint', 'user'],
  day: ['day'],
  month: ['month'],
  detail: ['day', 'user', 'team', 'workload', 'endpoint'],
}

function usageTable({ rows, total, currency, from, to }: UsageReport, by: Group): string {
  const hours = (value: number) => value.toFixed(2)
  const [first = 'user'] = columnsBy[by]
  const keys = columnsBy[by].map((key) => ({
    title: key.toUpperCase(),
    cell: (row: UsageRow) => plain(row[key] ?? '-'),
  }))
  const serving = [
    { title: 'REQUESTS', cell: (row: UsageRow) => String(row.requests) },
    { title: 'PROMPT-TOKENS', cell: (row: UsageRow) => String(row.prompt_tokens) },
    { title: 'COMPLETION-TOKENS', cell: (row: UsageRow) => String(row.completion_tokens) },
  ]
  const wait = (seconds: number | null) => (seconds === null ? '-' : formatDuration(Math.round(seconds)))
  const waits = [
    { title: 'MEAN-WAIT', cell: (row: UsageRow) => wait(row.mean_wait_seconds) },
    { title: 'MAX-WAIT', cell: (row: UsageRow) => wait(row.max_wait_seconds) },
  ]
  const resources = [
    { title: 'ATTEMPTS', cell: (row: UsageRow) => String(row.attempts) },
    { title: 'GPU-HOURS', cell: (row: UsageRow) => hours(row.gpu_hours) },
    { title: 'WASTED', cell: (row: UsageRow) => hours(row.wasted_gpu_hours) },
    { title: 'IDLE', cell: (row: UsageRow) => hours(row.idle_gpu_hours) },
    { title: 'SUSPENDED', cell: (row: UsageRow) => hours(row.suspended_gpu_hours ?? 0) },
    { title: 'CPU-HOURS', cell: (row: UsageRow) => hours(row.cpu_hours) },
    { title: 'GIB-HOURS', cell: (row: UsageRow) => hours(row.memory_gib_hours) },
    { title: currency.toUpperCase(), cell: (row: UsageRow) => row.money.toFixed(2) },
    ...(total.gpu_starts || by === 'month' ? waits : []),
  ]
  const columns =
    by === 'endpoint' ? [...keys, ...serving] : [...keys, ...resources, ...(total.requests ? serving : [])]
  return `${from} to ${to}\n${table(columns, [...rows, { ...total, [first]: 'total' }])}`
}
