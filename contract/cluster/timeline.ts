import { z } from 'zod'
import { Since } from '../grammar/since.ts'
import { workloadKinds } from '../workload/states.ts'

/** The longest period of one timeline: a month, and the days ahead. */
export const maxTimelineDays = 40

export const TimelineQuery = z.object({
  from: Since.default('24h').describe('Start, as a time or as a duration before now, such as `7d`.'),
  to: Since.optional().describe(
    `End, at most ${maxTimelineDays} days later. It may be in the future. Default: now.`,
  ),
})

const Seconds = z.number().describe('Unix time in seconds.')
const User = z.string().nullable()

export const TimelineBar = z
  .object({
    state: z
      .enum(['ended', 'suspended', 'running', 'announced'])
      .describe('`suspended`: it ended with a suspension.'),
    start: Seconds,
    end: Seconds,
    limit: Seconds.optional().describe('When a running or announced job reaches its time limit.'),
    gpu_hours: z
      .number()
      .describe('The hours on this GPU within the period. Shares and slices are fractions.'),
    attempts: z.int().describe('Above 1 if short attempts were merged. A shorter period separates them.'),
    user: User.describe('The user with the most hours in the bar. Null if you may not know.'),
    mixed: z.boolean().optional().describe('The bar also has attempts of other users.'),
    job: z
      .object({
        id: z.string().nullable().describe('Null if the job is deleted, or you may not open it.'),
        name: z.string(),
        kind: z.enum(workloadKinds),
      })
      .optional()
      .describe('Absent if the bar has several jobs, or the job is private.'),
  })
  .meta({ id: 'TimelineBar' })
export type TimelineBar = z.infer<typeof TimelineBar>

export const TimelineGpu = z
  .object({
    uuid: z.string().describe('Empty in the only row of a compute cluster.'),
    label: z.string().describe('The index, and the profile of a MIG slice.'),
    bars: z.array(TimelineBar).describe('Ordered by start. They overlap on a shared GPU.'),
    load: z
      .array(z.number().nullable())
      .describe('Mean utilization in percent, for each step from `from` on.'),
  })
  .meta({ id: 'TimelineGpu' })
export type TimelineGpu = z.infer<typeof TimelineGpu>

export const TimelineNode = z
  .object({
    name: z.string(),
    state: z.enum(['ready', 'unreachable', 'removed', 'compute']).describe('Only `ready` nodes have a load.'),
    models: z.array(z.string()),
    gpus: z.array(TimelineGpu),
    reservations: z.array(
      z.object({
        name: z.string(),
        holders: z.array(z.string()),
        gpus: z.int().nullable().describe('Null for the whole node.'),
        start: Seconds,
        end: Seconds,
      }),
    ),
  })
  .meta({ id: 'TimelineNode' })
export type TimelineNode = z.infer<typeof TimelineNode>

export const Timeline = z
  .object({
    from: Seconds,
    to: Seconds,
    now: Seconds,
    load_step_seconds: z.number(),
    gpu_hours: z.number(),
    missing_gpu_hours: z
      .number()
      .describe(
        'Hours that the usage report has for the UTC days of the period, but whose GPUs are not known.',
      ),
    users: z
      .array(z.object({ user: User, gpu_hours: z.number() }))
      .describe('The most hours first. The user null stands for all usage that you may not see.'),
    nodes: z.array(TimelineNode),
  })
  .meta({ id: 'Timeline' })
export type Timeline = z.infer<typeof Timeline>

/** Returns the mean of the known values, or null if there are none. */
export function meanLoad(load: readonly (number | null | undefined)[]): number | null {
  const known = load.filter((value) => typeof value === 'number')
  return known.length ? known.reduce((sum, value) => sum + value) / known.length : null
}
