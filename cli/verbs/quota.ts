import { type Command, InvalidArgumentError } from 'commander'
import { formatBytes, parseSize } from '../../contract/grammar/bytes.ts'
import type { Client } from '../../contract/api/client.ts'
import { counted } from '../../contract/grammar/counted.ts'
import type { QuotaInput, QuotaUse } from '../../contract/cluster/queues.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { print } from '../output/print.ts'
import { plain, table } from '../output/table.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../tool.ts'
import { type Bound, bound, boundOr, given, nothingToChange } from './change.ts'
import { wholeOption } from './options.ts'
import { collect } from './pages.ts'

const sizeOption = boundOr((text) => (text === '0' ? 0 : parseSize(text)))
const numberOption = (text: string): number => {
  const value = Number(text)
  if (/^\d+(\.\d+)?$/.test(text) && value <= 1e9) return value
  throw new InvalidArgumentError('expected a number such as 4 or 0.5.')
}
const amountOption = boundOr((text) =>
  /^\d+(\.\d+)?$/.test(text) ? Number(text) : { error: 'expected a number such as 8' },
)
const countOption = boundOr((text) =>
  /^\d{1,9}$/.test(text) ? Number(text) : { error: 'expected a whole number' },
)

interface QuotaOptions extends CommonOptions {
  gpu?: Bound
  cpu?: Bound
  memory?: Bound
  disk?: Bound
  running?: Bound
  gpuHoursMonth?: Bound
  moneyMonth?: Bound
  guaranteedGpu?: number
  weight?: number
}

export function quotaVerbs(program: Command, tool: Tool): void {
  const { terminal } = tool
  const quota = program
    .command('quota')
    .description('quotas of users, teams and the cluster, and what is used of them')
  readVerb(quota, 'list', 'all quotas with what is used of them').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const page = await allQuotas(client, options)
      print(terminal, options.output, page, () => quotaTable(page.items))
    }),
  )
  readVerb(quota, 'get <subject>', 'one quota with what is used of it').action(
    (subject: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const { items } = await allQuotas(client, options)
        const found = items.find((one) => one.subject === subject)
        if (!found) throw new ProblemError('not_found', `${subject} has no quota of its own`)
        print(terminal, options.output, found, () => quotaTable([found]))
      }),
  )
  verb(quota, 'set <subject>', 'set a quota: cluster, user:NAME, team:NAME; user:*, team:* for all others')
    .option('--gpu <n>', 'GPUs at once; `none` takes a bound away, here and below', countOption)
    .option('--cpu <cores>', 'cores at once', amountOption)
    .option('--memory <size>', 'memory at once, such as 512Gi', sizeOption)
    .option('--disk <size>', 'disk at once', sizeOption)
    .option('--running <n>', 'workloads at once', countOption)
    .option(
      '--gpu-hours-month <n>',
      'GPU-hours in a calendar month; then nothing more begins, what runs goes on',
      amountOption,
    )
    .option(
      '--money-month <sum>',
      'money in a calendar month, likewise; see `submarine usage prices`',
      amountOption,
    )
    .option(
      '--guaranteed-gpu <n>',
      'GPUs that are given back by who borrowed them',
      wholeOption(0, 1_000_000),
    )
    .option('--weight <n>', 'its part of the fair share (1 without a quota)', numberOption)
    .action((subject: string, options: QuotaOptions) =>
      connected(tool, options, async ({ client }) => {
        const body = quotaChange(options)
        if (!Object.keys(body).length) throw nothingToChange()
        const done = await client.call('quotas.put', { params: { subject }, body })
        print(terminal, options.output, done, () => quotaTable([done]))
        if (options.guaranteedGpu) terminal.err(await overpromised(client))
      }),
    )
  verb(quota, 'delete <subject>', 'take a quota away').action((subject: string, options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      await client.call('quotas.delete', { params: { subject } })
      print(
        terminal,
        options.output,
        { subject, deleted: true },
        () => `quota of ${plain(subject)} deleted\n`,
      )
    }),
  )
}

const allQuotas = (client: Client, options: CommonOptions) =>
  collect((query) => client.call('quotas.list', { query: { ...query, ...consistencyOf(options) } }))

/** Not refused, for hosts may be on their way. A GPU counts for a person and for a team, so each kind is summed alone. */
async function overpromised(client: Client): Promise<string> {
  const [quotas, nodes] = await Promise.all([client.call('quotas.list', {}), client.call('nodes.list', {})])
  const gpus = nodes.items.reduce((sum, { allocatable }) => sum + (allocatable?.gpu ?? 0), 0)
  const promised = (kind: string) =>
    quotas.items.reduce((sum, one) => sum + (one.subject.startsWith(kind) ? one.guaranteed_gpu : 0), 0)
  const most = Math.max(promised('team:'), promised('user:'))
  if (most <= gpus) return ''
  return `warning: guarantees add up to ${counted(most, 'GPU')}, and the cluster has ${gpus}: not all of them can be kept at once\n`
}

function quotaChange(options: QuotaOptions): QuotaInput {
  const { gpu, cpu, memory, disk, running, gpuHoursMonth, moneyMonth, guaranteedGpu, weight } = options
  const limits = given({
    gpu: bound(gpu),
    cpu: bound(cpu),
    memory: bound(memory),
    disk: bound(disk),
    running: bound(running),
    gpu_hours_month: bound(gpuHoursMonth),
    money_month: bound(moneyMonth),
  })
  return given({
    limits: Object.keys(limits).length ? limits : undefined,
    guaranteed_gpu: guaranteedGpu,
    weight,
  })
}

type LimitKind = keyof QuotaUse['limits']
/** `4/8`: used of allowed; a line without either is left empty. */
function usedOf(
  { use, limits }: QuotaUse,
  kind: LimitKind,
  text: (value: number) => string = String,
): string {
  const limit = limits[kind]
  const used = use === null ? null : use[kind]
  if (limit === null && (used === null || used === 0)) return '-'
  return `${used === null ? '' : `${text(used)}/`}${limit === null ? 'any' : text(limit)}`
}
const tenth = (value: number) => String(Math.round(value * 10) / 10)

const quotaTable = (quotas: readonly QuotaUse[]) =>
  table<QuotaUse>(
    [
      { title: 'SUBJECT', cell: (q) => q.subject },
      { title: 'GPU', cell: (q) => usedOf(q, 'gpu') },
      { title: 'GUARANTEED', cell: (q) => String(q.guaranteed_gpu || '-') },
      { title: 'CPU', cell: (q) => usedOf(q, 'cpu') },
      { title: 'MEMORY', cell: (q) => usedOf(q, 'memory', formatBytes) },
      { title: 'DISK', cell: (q) => usedOf(q, 'disk', formatBytes) },
      { title: 'RUNNING', cell: (q) => usedOf(q, 'running') },
      { title: 'GPU-HOURS/MONTH', cell: (q) => usedOf(q, 'gpu_hours_month', tenth) },
      { title: 'MONEY/MONTH', cell: (q) => usedOf(q, 'money_month', tenth) },
      { title: 'WEIGHT', cell: (q) => String(q.weight) },
    ],
    quotas,
  )
