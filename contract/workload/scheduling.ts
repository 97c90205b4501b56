import { z } from 'zod'
import { Resources } from '../grammar/resources.ts'
import { Reason, Texts } from '../api/reason.ts'
import { line, Name, ResourceVersion, Time } from '../grammar/text.ts'
import { invalid } from '../messages/validation.ts'

/**
 * The priorities. Higher priorities are scheduled first and can preempt lower ones. Aging raises a pending workload by
 * at most one level.
 */
export const priorityClasses = ['low', 'normal', 'high'] as const
export const PriorityClass = z.enum(priorityClasses).meta({ id: 'PriorityClass' })
export type PriorityClass = z.infer<typeof PriorityClass>

/** Requirements for a task's GPUs. Sizes are in bytes. */
export const GpuNeed = z
  .strictObject({
    model: z.string().optional().describe('Part of the GPU model name (case-insensitive), such as "A100".'),
    memory: z.int().positive().optional().describe('Minimum memory per GPU, in bytes.'),
    mig: z.string().optional().describe('A MIG profile, such as 1g.10gb, instead of whole GPUs.'),
    share: z
      .int()
      .positive()
      .optional()
      .describe(
        'The most bytes of memory to use on a shared GPU. Its tasks are not isolated from each other.',
      ),
  })
  .meta({ id: 'GpuNeed' })
export type GpuNeed = z.infer<typeof GpuNeed>

/**
 * A requirement on nodes. The attributes are `node`, `arch`, `kernel`, `label.KEY`, `gpu.model`, `gpu.memory`,
 * `gpu.driver` and `gpu.cuda`. Sizes and versions are compared by value.
 */
export const Constraint = z
  .strictObject({
    attribute: z.string(),
    operator: z.enum(['=', '!=', '>=', '<=', 'in', 'not in', 'exists', 'not exists']),
    values: z.array(z.string()),
  })
  .meta({ id: 'Constraint' })
export type Constraint = z.infer<typeof Constraint>
/** A node preference with a weight from −100 to 100. */
export const Affinity = z.strictObject({ ...Constraint.shape, weight: z.int() }).meta({ id: 'Affinity' })
export type Affinity = z.infer<typeof Affinity>

/**
 * The action when a task's node becomes unreachable. `hold` waits until the node returns, reboots or is marked as down.
 * With `lease`, its node pauses the task when the lease expires, and the task then runs elsewhere.
 * `replace-now` starts a new
 * attempt at once, which may overlap with the old one.
 */
export const LossPolicy = z
  .discriminatedUnion('kind', [
    z.strictObject({ kind: z.literal('hold') }),
    z.strictObject({ kind: z.literal('lease'), seconds: z.int().min(10) }),
    z.strictObject({ kind: z.literal('replace-now') }),
  ])
  .meta({ id: 'LossPolicy' })
export type LossPolicy = z.infer<typeof LossPolicy>

/** The retry limit for failed tasks, with exponential back-off. */
export const Retries = z
  .strictObject({
    limit: z.int().min(0).max(100),
    backoff_seconds: z.int().min(0),
    max_backoff_seconds: z.int().min(0),
  })
  .meta({ id: 'Retries' })
export type Retries = z.infer<typeof Retries>

/** When to restart a task that has exited. */
export const restartPolicies = ['never', 'on-failure', 'always'] as const
export type RestartPolicy = (typeof restartPolicies)[number]

/** An array of independent tasks, one per index, with an optional concurrency limit. */
export const TaskArray = z
  .strictObject({ indices: z.array(z.int().min(0)).min(1).max(1024), limit: z.int().min(1).optional() })
  .meta({ id: 'TaskArray' })
export type TaskArray = z.infer<typeof TaskArray>

/** The scheduling fields of a stored spec. Absent fields use the queue's setting or the default stated here. */
export const schedulingFields = {
  team: Name.optional(),
  project: z.string().optional(),
  cluster: Name.optional().describe('The compute cluster that runs it. Absent for the built-in cluster.'),
  queue: Name.optional().describe('Default: the default queue.'),
  priority: PriorityClass.optional().describe('Default: the queue’s priority.'),
  preemptible: z.boolean().optional().describe('Default: true only for low priority.'),
  grace_seconds: z
    .int()
    .min(0)
    .max(3600)
    .optional()
    .describe('Seconds between SIGTERM and SIGKILL. Default: 120 for GPU jobs, else 10.'),
  placement: z.enum(['pack', 'spread']).optional().describe('Default: pack.'),
  even: z.boolean().optional().describe('Place the same number of a role’s tasks on each node used.'),
  constraints: z.array(Constraint).optional(),
  affinities: z.array(Affinity).optional(),
  loss_policy: LossPolicy.optional().describe(
    'Default: hold, or a lease of 600 s if retries or restarts are enabled and the cluster has at least three nodes.',
  ),
  retries: Retries.optional(),
  restart: z.enum(restartPolicies).optional().describe('Default: never. Retries still apply.'),
  array: TaskArray.optional(),
  idle_stop_seconds: z
    .int()
    .min(60)
    .optional()
    .describe('Stop the experiment when its GPUs have been idle for this many seconds.'),
}

export const Queue = z
  .object({
    name: Name,
    priority: PriorityClass.describe('Default priority of experiments in the queue.'),
    max_priority: PriorityClass.describe('Highest priority allowed.'),
    max_runtime_seconds: z.int().nullable().describe('Maximum time limit. Null means no limit.'),
    default_runtime_seconds: z.int().nullable().describe('Time limit for experiments that do not set one.'),
    default_cpu_per_gpu: z
      .number()
      .nullable()
      .optional()
      .describe("CPUs per GPU for tasks that set none. Default: the GPU's share of its node."),
    default_memory_per_gpu: z
      .int()
      .nullable()
      .optional()
      .describe('Bytes of memory per GPU for tasks that set none.'),
    constraints: z.array(Constraint).describe('Constraints added to every experiment in the queue.'),
    cluster: Name.nullable().optional().describe('Compute cluster for work that names none.'),
    open: z.boolean().describe('Whether the queue accepts new experiments.'),
    waiting: z.int().describe('Number of pending experiments.'),
    running: z.int(),
    resource_version: ResourceVersion,
  })
  .meta({ id: 'Queue' })
export type Queue = z.infer<typeof Queue>

const notBelow0 = 'must not be negative'
const rate = z.int('expected a whole number').min(0, notBelow0).nullable()
/** The limits of a quota. Null means no limit. Money is in the cluster's currency, per calendar month (UTC). */
export const Limits = z
  .strictObject({
    gpu: z.int('expected a whole number').min(0, notBelow0).nullable(),
    cpu: z.number().min(0, notBelow0).nullable(),
    memory: z.int().min(0).nullable(),
    disk: z.int().min(0).nullable(),
    storage: z
      .int()
      .min(0)
      .nullable()
      .describe(
        'Maximum stored bytes of a user: uploads, outputs, volumes and models. Null means the limit of user:*, or else 1 TiB.',
      ),
    running: z
      .int('expected a whole number')
      .min(0, notBelow0)
      .nullable()
      .describe('Maximum number of workloads running at the same time.'),
    gpu_hours_month: z.number().min(0, notBelow0).nullable(),
    money_month: z.number().min(0, notBelow0).nullable(),
    requests_per_minute: rate.describe('Requests of a user to all endpoints.'),
    tokens_per_minute: rate.describe("Prompt and completion tokens of a user, on each owner's endpoints."),
  })
  .meta({ id: 'Limits' })
export type Limits = z.infer<typeof Limits>

/**
 * A quota for `user:NAME`, `team:NAME` or the whole `cluster`. `user:*` and `team:*` are the defaults for those without
 * their own.
 */
export const Quota = z
  .object({
    subject: z.string().regex(/^(cluster|(user|team):(\*|[A-Za-z0-9][A-Za-z0-9._-]*))$/),
    limits: Limits,
    guaranteed_gpu: z
      .int('expected a whole number')
      .min(0, notBelow0)
      .describe('Guaranteed GPUs, which are reclaimed from borrowers when needed.'),
    weight: z.number().positive(invalid('positive')).describe('Fair-share weight.'),
    resource_version: ResourceVersion,
  })
  .meta({ id: 'Quota' })
export type Quota = z.infer<typeof Quota>

/** Nodes or GPUs reserved for users or teams for a period of time. */
export const Reservation = z
  .object({
    id: z.string(),
    name: Name,
    holders: z.array(z.string()).describe('`user:NAME` or `team:NAME`.'),
    nodes: z.array(z.string()).describe('Node IDs.'),
    gpus: z
      .int()
      .min(1)
      .nullable()
      .describe('Number of GPUs reserved on each node. Null means the whole nodes.'),
    starts_at: Time,
    ends_at: Time,
    created_by: z.string(),
    resource_version: ResourceVersion,
  })
  .meta({ id: 'Reservation' })
export type Reservation = z.infer<typeof Reservation>

/** The planner's explanation of why a workload is pending, for each blocking rule and node. */
export const Explanation = z
  .object({
    workload: z.string(),
    cluster: Name.optional().describe(
      'Its compute cluster. If set, there are no nodes, position or estimate.',
    ),
    placeable: z.boolean().describe('Whether the next scheduling pass will place the workload.'),
    reason: Reason.nullable().describe('The main pending reason.'),
    summary: Reason.optional().describe(
      'For a queued workload: the scarce resource, who is using it, and the place in the queue.',
    ),
    position: z
      .int()
      .nullable()
      .describe('Queue position, starting at 1. Null if the workload is not pending.'),
    ahead: z.array(z.object({ workload: z.string(), name: z.string(), owner: z.string(), why: line(500) })),
    rules: z.array(Reason).describe('All pending reasons, most important first.'),
    nodes: z.array(
      z.object({
        node: z.string(),
        name: z.string(),
        fits: z.boolean(),
        reasons: z
          .array(Reason)
          .describe('Reasons why the workload does not fit on the node. Empty if it fits.'),
        holders: z
          .array(
            z.object({
              task: z.string(),
              workload: z.string(),
              name: z.string(),
              owner: z.string(),
              resources: Resources,
              whole_gpus: z
                .number()
                .optional()
                .describe('For a shared GPU or MIG instance: the fraction of a whole GPU.'),
            }),
          )
          .describe('Tasks that hold the requested resources.'),
      }),
    ),
    /** The actual or planned placements. */
    placements: z.array(z.object({ task: z.string(), node: z.string(), gpus: z.array(z.string()) })),
    victims: z.array(z.object({ workload: z.string(), name: z.string(), owner: z.string() })),
    expected_start: z
      .object({ at: Time, confidence: z.enum(['high', 'low']) })
      .nullable()
      .describe(
        'Estimate based on the time limits of running tasks. Null if the workload waits for a quota, a very long queue, or tasks without a time limit.',
      ),
    prefetch: z
      .array(Reason)
      .optional()
      .describe(
        'Progress of the nodes that fetch its inputs while it waits. The codes are prefetch_fetching, prefetch_ready, prefetch_no_space and prefetch_failed.',
      ),
    help: z.array(line(500)).describe('Suggestions for starting sooner.'),
    help_texts: Texts,
  })
  .meta({ id: 'Explanation' })
export type Explanation = z.infer<typeof Explanation>
