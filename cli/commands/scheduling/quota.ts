import { type Command, InvalidArgumentError } from 'commander'
import { formatBytes, parseSize } from '../../../contract/grammar/bytes.ts'
import type { Client } from '../../../contract/api/client.ts'
import { counted } from '../../../contract/grammar/counted.ts'
import type { QuotaInput, QuotaUse } from '../../../contract/cluster/queues.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { print } from '../../output/print.ts'
import { table } from '../../output/table.ts'
import { type CommonOptions, connected, readVerb, type Tool, verb } from '../../tool.ts'
import { type Limit, limitOrNull, limitOption, definedFields, nothingToChange } from '../partial-update.ts'
import { describeArguments } from '../help/help.ts'
import { integerOption } from '../options.ts'
import { deleteVerb, listVerb } from '../standard.ts'
import { listAll } from '../pages.ts'

const sizeOption = limitOption((text) => (text === '0' ? 0 : parseSize(text)))
const numberOption = (text: string): number => {
  const value = Number(text)
  if (/^\d+(\.\d+)?$/.test(text) && value <= 1e9) return value
  throw new InvalidArgumentError('expected a number such as 4 or 0.5.')
}
const amountOption = limitOption((text) =>
  /^\d+(\.\d+)?$/.test(text) ? Number(text) : { error: 'expected a number such as 8' },
)
const countOption = limitOption((text) =>
  /^\d{1,9}$/.test(text) ? Number(text) : { error: 'expected a whole number' },
)

interface QuotaOptions extends CommonOptions {
  gpu?: Limit
  cpu?: Limit
  memory?: Limit
  disk?: Limit
  storage?: Limit
  running?: Limit
  gpuHoursMonth?: Limit
  moneyMonth?: Limit
  requestsPerMinute?: Limit
  tokensPerMinute?: Limit
  guaranteedGpu?: number
  weight?: number
}

export function quotaVerbs(parent: Command, tool: Tool): void {
  const { terminal } = tool
  const quota = parent.command('quota').description('Manage quotas of users, teams and the cluster')
  listVerb(quota, tool, 'List quotas and their usage (used/limit)', 'quotas.list', (page) =>
    quotaTable(page.items),
  )
  readVerb(quota, 'get <subject>', 'Show a quota and its usage (used/limit)').action(
    (subject: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const { items } = await listAll(client, 'quotas.list', options)
        const found = items.find((one) => one.subject === subject)
        if (!found) throw new ProblemError('not_found', `Quota for ${subject} not found.`)
        print(terminal, options.output, found, () => quotaTable([found]))
      }),
  )
  verb(
    quota,
    'set <subject>',
    'Create or update a quota\n\nLimits that you do not specify stay unchanged. Set a limit to "none" to remove it.',
  )
    .option('--gpu <n>', 'Maximum number of GPUs in use at a time', countOption)
    .option('--cpu <cpus>', 'Maximum number of CPUs in use at a time', amountOption)
    .option('--memory <size>', 'Maximum memory in use at a time, such as 512Gi', sizeOption)
    .option('--disk <size>', 'Maximum disk space in use at a time, such as 500Gi', sizeOption)
    .option(
      '--storage <size>',
      'Maximum size of stored data; "none" restores the default (1Ti for a user, unlimited for a team)',
      sizeOption,
    )
    .option('--running <n>', 'Maximum number of running workloads', countOption)
    .option(
      '--gpu-hours-month <n>',
      'GPU-hours per calendar month; at the limit, running tasks continue but no new ones start',
      amountOption,
    )
    .option(
      '--money-month <amount>',
      'Budget per calendar month, enforced like --gpu-hours-month (see the prices in `submarine cluster config get`)',
      amountOption,
    )
    .option('--requests-per-minute <n>', 'Rate limit for a user’s requests to endpoints', countOption)
    .option('--tokens-per-minute <n>', 'Rate limit for a user’s prompt and completion tokens', countOption)
    .option(
      '--guaranteed-gpu <n>',
      'Number of guaranteed GPUs; other jobs can borrow idle ones, and are preempted when the owner needs them',
      integerOption(0, 1_000_000),
    )
    .option('--weight <n>', 'Fair-share weight (default: 1)', numberOption)
    .action((subject: string, options: QuotaOptions) =>
      connected(tool, options, async ({ client }) => {
        const body = quotaChange(options)
        if (!Object.keys(body).length) throw nothingToChange()
        const done = await client.call('quotas.put', { params: { subject }, body })
        print(terminal, options.output, done, () => quotaTable([done]))
        if (options.guaranteedGpu) terminal.err(await guaranteeWarning(client))
      }),
    )
  deleteVerb(quota, tool, {
    names: 'cluster, user:NAME or team:NAME',
    remove: (client, name) => client.call('quotas.delete', { params: { subject: name } }),
  })
  describeArguments(quota, {
    subject:
      'cluster, user:NAME or team:NAME; user:* and team:* apply to each user or team without its own quota',
  })
}

/**
 * Only a warning, because nodes may be added later. A GPU counts for both a user and a team, so they are summed
 * separately.
 */
async function guaranteeWarning(client: Client): Promise<string> {
  const [quotas, nodes] = await Promise.all([client.call('quotas.list', {}), client.call('nodes.list', {})])
  const gpus = nodes.items.reduce((sum, { allocatable }) => sum + (allocatable?.gpu ?? 0), 0)
  const promised = (kind: string) =>
    quotas.items.reduce((sum, one) => sum + (one.subject.startsWith(kind) ? one.guaranteed_gpu : 0), 0)
  const most = Math.max(promised('team:'), promised('user:'))
  if (most <= gpus) return ''
  return `warning: Guarantees add up to ${counted(most, 'GPU')}, but the cluster has ${gpus}. They cannot all be met at the same time.\n`
}

function quotaChange(options: QuotaOptions): QuotaInput {
  const { gpu, cpu, memory, disk, running, gpuHoursMonth, moneyMonth, guaranteedGpu, weight } = options
  const limits = definedFields({
    gpu: limitOrNull(gpu),
    cpu: limitOrNull(cpu),
    memory: limitOrNull(memory),
    disk: limitOrNull(disk),
    storage: limitOrNull(options.storage),
    running: limitOrNull(running),
    gpu_hours_month: limitOrNull(gpuHoursMonth),
    money_month: limitOrNull(moneyMonth),
    requests_per_minute: limitOrNull(options.requestsPerMinute),
    tokens_per_minute: limitOrNull(options.tokensPerMinute),
  })
  return definedFields({
    limits: Object.keys(limits).length ? limits : undefined,
    guaranteed_gpu: guaranteedGpu,
    weight,
  })
}

type LimitKind = keyof NonNullable<QuotaUse['use']>
/** Formats usage and limit as `4/8`, or as `-` if there is neither. */
function usedOf(
  { use, limits }: QuotaUse,
  kind: LimitKind,
  text: (value: number) => string = String,
): string {
  const limit = limits[kind]
  const used = use === null ? null : use[kind]
  if (limit === null && (used === null || used === 0)) return '-'
  const unset = kind === 'storage' ? 'default' : 'unlimited'
  return `${used === null ? '' : `${text(used)}/`}${limit === null ? unset : text(limit)}`
}
const tenth = (value: number) => String(Math.round(value * 10) / 10)

/** Returns the column of a rate limit, if any quota has one. */
const rateColumn = (title: string, kind: keyof QuotaUse['limits'], quotas: readonly QuotaUse[]) =>
  quotas.some(({ limits }) => limits[kind] !== null)
    ? [{ title, cell: (q: QuotaUse) => String(q.limits[kind] ?? '-') }]
    : []

const quotaTable = (quotas: readonly QuotaUse[]) =>
  table<QuotaUse>(
    [
      { title: 'SUBJECT', cell: (q) => q.subject },
      { title: 'GPU', cell: (q) => usedOf(q, 'gpu') },
      { title: 'GUARANTEED', cell: (q) => String(q.guaranteed_gpu || '-') },
      { title: 'CPU', cell: (q) => usedOf(q, 'cpu') },
      { title: 'MEMORY', cell: (q) => usedOf(q, 'memory', formatBytes) },
      { title: 'DISK', cell: (q) => usedOf(q, 'disk', formatBytes) },
      { title: 'STORAGE', cell: (q) => usedOf(q, 'storage', formatBytes) },
      { title: 'RUNNING', cell: (q) => usedOf(q, 'running') },
      { title: 'GPU-HOURS/MONTH', cell: (q) => usedOf(q, 'gpu_hours_month', tenth) },
      { title: 'COST/MONTH', cell: (q) => usedOf(q, 'money_month', tenth) },
      { title: 'WEIGHT', cell: (q) => String(q.weight) },
      ...rateColumn('REQUESTS/MIN', 'requests_per_minute', quotas),
      ...rateColumn('TOKENS/MIN', 'tokens_per_minute', quotas),
    ],
    quotas,
  )
