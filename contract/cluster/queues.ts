import { z } from 'zod'
import { parseBytes, parseSize } from '../grammar/bytes.ts'
import { parseCpu } from '../grammar/resources.ts'
import { ConstraintList, parsedBy, seconds } from '../workload/scheduling-input.ts'
import { Limits, PriorityClass, Quota, Reservation } from '../workload/scheduling.ts'
import { Name, Time } from '../grammar/text.ts'

const runtime = seconds(1, 366 * 86_400)
const Amount = z.union([z.string().max(100), z.number()], { error: 'expected a string or a number' })

/** A queue update. Omitted fields are unchanged, or get the built-in defaults in a new queue. */
export const QueueInput = z
  .strictObject({
    priority: PriorityClass.optional(),
    max_priority: PriorityClass.optional(),
    max_runtime: runtime
      .nullable()
      .optional()
      .describe('Maximum time limit, such as 12h. Null means no limit.'),
    default_runtime: runtime
      .nullable()
      .optional()
      .describe('Time limit for experiments that do not set one.'),
    default_cpu_per_gpu: parsedBy(Amount, parseCpu)
      .nullable()
      .optional()
      .describe("CPUs per GPU for tasks that set none. Null means the GPU's share of its node."),
    default_memory_per_gpu: parsedBy(Amount, parseSize)
      .nullable()
      .optional()
      .describe(
        "Memory per GPU for tasks that set none, such as 32Gi. Null means the GPU's share of its node.",
      ),
    constraints: ConstraintList.optional(),
    cluster: Name.nullable().optional().describe('Compute cluster for work that names none.'),
    open: z.boolean('expected true or false').optional(),
  })
  .meta({ id: 'QueueInput' })
export type QueueInput = z.input<typeof QueueInput>

const Size = parsedBy(
  z.union([z.string().max(100), z.number()], { error: 'expected a size such as 512Gi' }),
  parseBytes,
)
const bound = <T extends z.ZodType>(type: T) => type.nullable().optional()

export const Subject = Quota.shape.subject
/** A quota update. Omitted fields are unchanged, and null removes a limit. */
export const QuotaInput = z
  .strictObject({
    limits: z
      .strictObject({
        gpu: bound(Limits.shape.gpu.unwrap()),
        cpu: bound(Limits.shape.cpu.unwrap()),
        memory: bound(Size),
        disk: bound(Size),
        storage: bound(Size),
        running: bound(Limits.shape.running.unwrap()),
        gpu_hours_month: bound(Limits.shape.gpu_hours_month.unwrap()),
        money_month: bound(Limits.shape.money_month.unwrap()),
        requests_per_minute: Limits.shape.requests_per_minute.optional(),
        tokens_per_minute: Limits.shape.tokens_per_minute.optional(),
      })
      .optional(),
    guaranteed_gpu: Quota.shape.guaranteed_gpu.optional(),
    weight: Quota.shape.weight.max(1000, 'expected at most 1000').optional(),
  })
  .meta({ id: 'QuotaInput' })
export type QuotaInput = z.input<typeof QuotaInput>

/** A quota and its current usage. */
export const QuotaUse = z
  .object({
    ...Quota.shape,
    use: z
      .object({
        gpu: z
          .number()
          .describe(
            'Number of GPUs. A shared GPU or MIG instance counts as its fraction of the GPU’s memory.',
          ),
        cpu: z.number(),
        memory: z.int(),
        disk: z.int(),
        storage: z.int().describe('Stored bytes. Counted for users, and for teams with a storage quota.'),
        running: z.int(),
        gpu_hours_month: z.number(),
        money_month: z.number(),
      })
      .nullable()
      .describe('Current usage. Null for the default quotas user:* and team:*.'),
    borrowed_gpu: z.number().describe('GPUs in use beyond the guarantee. Other users can reclaim them.'),
  })
  .meta({ id: 'QuotaUse' })
export type QuotaUse = z.infer<typeof QuotaUse>

export const ReservationInput = z
  .strictObject({
    name: Name,
    holders: z
      .array(z.string().regex(/^(user|team):[A-Za-z0-9][A-Za-z0-9._-]*$/, 'expected user:NAME or team:NAME'))
      .min(1, 'expected user:NAME or team:NAME')
      .max(64, 'expected at most 64'),
    nodes: z.array(z.string().max(200)).min(1, 'expected at least one node').max(256, 'expected at most 256'),
    gpus: Reservation.shape.gpus
      .optional()
      .describe('Number of GPUs to reserve on each node. Default: the whole nodes.'),
    starts_at: Time.optional().describe('Default: now.'),
    ends_at: Time,
    over_running: z
      .boolean()
      .default(false)
      .describe(
        'Create the reservation even if other users’ tasks may still be running when it starts. Tasks with a time limit run until that limit; the others are stopped and requeued.',
      ),
  })
  .meta({ id: 'ReservationInput' })
export type ReservationInput = z.input<typeof ReservationInput>

export const usageGroups = ['user', 'team', 'workload', 'endpoint', 'day', 'month', 'detail'] as const
const Day = z.iso.date('expected a date such as 2026-01-31')
export const UsageQuery = z.object({
  by: z
    .enum(usageGroups)
    .default('user')
    .describe(
      'Field to group by. `workload` omits requests, and `endpoint` omits workloads. `detail` groups by all fields.',
    ),
  from: Day.optional().describe(
    'First day (UTC). Default: the first day of this month; by `month`, that of 11 months ago.',
  ),
  to: Day.optional().describe('Last day (UTC). Default: today.'),
})

/** One row of the usage report. Running attempts are included up to now. */
export const UsageRow = z
  .object({
    day: z
      .string()
      .nullable()
      .describe(
        'Days over 400 days ago may be combined as YYYY-MM, and then count for the first day of that month.',
      ),
    month: z.string().nullable().default(null).describe('YYYY-MM, if grouped by month.'),
    user: z.string().nullable(),
    team: z.string().nullable(),
    workload: z
      .string()
      .nullable()
      .describe(
        'Workload name. Runs with the same name share a row. Null in rows that combine old workloads whose names are no longer retained.',
      ),
    endpoint: z.string().nullable().describe('OWNER/NAME of the endpoint that `user` called.'),
    attempts: z
      .int()
      .describe('Number of attempts, counted on the day they ended. Running attempts count for today.'),
    gpu_hours: z.number(),
    cpu_hours: z.number(),
    memory_gib_hours: z.number(),
    wasted_gpu_hours: z.number().describe('GPU hours of attempts that failed, were preempted or were lost.'),
    idle_gpu_hours: z.number().describe('GPU hours during which the allocated GPUs were idle.'),
    suspended_gpu_hours: z
      .number()
      .optional()
      .describe('GPU hours that suspended tasks left to others. They are not charged.'),
    money: z.number(),
    requests: z.int().describe('Requests to endpoints.'),
    prompt_tokens: z.number(),
    completion_tokens: z.number(),
    gpu_starts: z
      .int()
      .default(0)
      .describe('Starts of GPU experiments and sessions whose waiting time was recorded.'),
    mean_wait_seconds: z
      .number()
      .nullable()
      .default(null)
      .describe(
        'Their mean time in the queue, without dependencies, builds and retry delays. Null if none was recorded.',
      ),
    max_wait_seconds: z.number().nullable().default(null),
  })
  .meta({ id: 'UsageRow' })
export type UsageRow = z.infer<typeof UsageRow>

export const UsageReport = z
  .object({
    from: z.string(),
    to: z.string(),
    currency: z.string(),
    rows: z.array(UsageRow),
    total: UsageRow,
  })
  .meta({ id: 'UsageReport' })
export type UsageReport = z.infer<typeof UsageReport>
