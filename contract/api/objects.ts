import { Expired } from '../cluster/retention.ts'
import { Explanation } from '../workload/scheduling.ts'
import { z } from 'zod'
import { entryFields } from '../trees/entry.ts'
import { type KindName, kindNames, kinds, type ResourceOf } from '../kinds/index.ts'
import { Allocated, Liveness, Node, RuntimeName, Usage, TieBreaker } from '../cluster/nodes.ts'
import { Resources } from '../grammar/resources.ts'
import { Sharing } from './sharing.ts'
import { roles } from './permission.ts'
import { MessageSchema, Reason, Texts } from './reason.ts'
import { seconds } from '../workload/scheduling-input.ts'
import { ExperimentSpec } from '../workload/spec.ts'
import { runStates, workloadKinds } from '../workload/states.ts'
import { line, Name, ResourceVersion, Sha256, text, Time } from '../grammar/text.ts'
import { Progress } from '../flows/children.ts'
import { Transfer } from '../workload/transfer.ts'
import { JobChanges } from '../workload/changes.ts'
import { Disk } from '../cluster/nodes.ts'

const State = z.enum(runStates).meta({ id: 'State' })

export const LoginRequest = z
  .strictObject({ user: line(63), password: z.string().max(1024) })
  .meta({ id: 'LoginRequest' })
export const LoginReply = z
  .object({
    user: Name,
    role: z.enum(roles),
    must_change: z
      .boolean()
      .optional()
      .describe('True if the password is a one-time password. Change it first with PUT /me/password.'),
    token: z.string().describe('Bearer token.'),
    expires_at: Time,
  })
  .meta({ id: 'LoginReply' })
export type LoginReply = z.infer<typeof LoginReply>

export const Version = z
  .object({
    product: z.literal('submarine-docker-cluster'),
    version: z.string(),
    api: z.literal('v2'),
    cluster: z.object({ id: z.string(), name: z.string() }),
    node: z.object({ id: z.string(), name: z.string() }),
    ca_sha256: z.string().describe("SHA-256 of the cluster's CA certificate (DER), lower-case hex."),
    demo: z.boolean(),
  })
  .meta({ id: 'Version' })
export type Version = z.infer<typeof Version>

export const Member = z
  .object({
    member: z.int().describe('Raft member ID. IDs are never reused.'),
    node: z.string(),
    name: z.string(),
    address: z.string(),
    role: z.enum(['voter', 'learner', 'joining']),
    tie_breaker: TieBreaker,
    leader: z.boolean(),
    reachable: z
      .boolean()
      .nullable()
      .describe(
        'Whether the leader can reach the member (or this agent, if there is no leader). Null if unknown.',
      ),
  })
  .meta({ id: 'Member' })
const ClusterSummary = z
  .object({
    nodes: z.object({ ready: z.int().describe('Reachable, and not cordoned or drained.'), total: z.int() }),
    gpus: z.object({ used: z.int(), total: z.int() }),
    pending: z.int().describe('Number of queued jobs, sessions and replicas.'),
    fullest_disk: Disk.extend({ node: z.string(), has_store: z.boolean() }).nullable(),
    last_backup: Time.nullable().describe('End of the last full backup to a storage.'),
    last_download: Time.nullish().describe('When a client last downloaded a backup.'),
    release: z.object({ version: z.string(), date: z.string().describe('YYYY-MM-DD.') }),
    risks: z
      .array(Reason)
      .describe(
        'A missing backup, and disks that are nearly full. To accept one, add its code to the setting accepted-warnings.',
      ),
  })
  .meta({ id: 'ClusterSummary' })
export type ClusterSummary = z.infer<typeof ClusterSummary>

export const Cluster = z
  .object({
    id: z.string(),
    name: z.string(),
    created_at: Time,
    leader: z.string().nullable().describe('Node ID of the leader, or null if there is no leader.'),
    term: z.int(),
    commit_index: z.int(),
    applied_index: z.int(),
    voters: z.int(),
    may_fail: z.int().describe('Number of voter failures that the cluster can tolerate.'),
    members: z.array(Member),
    failure_costs: z
      .array(z.string())
      .optional()
      .describe('The effects of the failure of each reachable node. Empty while there is no leader.'),
    failure_cost_texts: Texts,
    warnings: z.array(z.string()),
    warning_texts: Texts,
    summary: ClusterSummary.optional(),
    copy_age: z
      .int()
      .nullable()
      .describe(
        'Seconds since this agent was last known to be up to date with the leader. Null if it has not been since it started.',
      ),
  })
  .meta({ id: 'Cluster' })
export type Cluster = z.infer<typeof Cluster>

export const JoinToken = z.object({ token: z.string(), expires_at: Time }).meta({ id: 'JoinToken' })
export const JoinRequest = z
  .strictObject({
    secret: z.string().max(256),
    request: z.string().max(16384).describe('PKCS#10 certificate request, PEM.'),
    name: Name,
    address: line(255),
    tie_breaker: TieBreaker,
    state_level: z.int().optional().describe('Latest state format that the agent supports.'),
  })
  .meta({ id: 'JoinRequest' })
export const JoinReply = z
  .object({
    cluster: z.object({ id: z.string(), name: z.string() }),
    member: z.int(),
    node: z.string(),
    certificate: z.string(),
    ca: z.string(),
    former_ca: z
      .string()
      .optional()
      .describe('The previous CA certificate, which stays trusted while nodes still use it.'),
    peers: z.array(z.object({ member: z.int(), address: z.string() })),
  })
  .meta({ id: 'JoinReply' })
/** The cluster's certificate authority and the progress of its rotation. */
export const Authority = z
  .object({
    ca_sha256: Sha256.describe('SHA-256 of the CA certificate (DER), lower-case hex.'),
    former_sha256: Sha256.nullable().describe(
      'SHA-256 of the previous CA certificate, while it is still trusted.',
    ),
    waiting: z.array(z.string()).describe('Names of the nodes that have no certificate from the new CA yet.'),
  })
  .meta({ id: 'Authority' })
export type Authority = z.infer<typeof Authority>
export type JoinToken = z.infer<typeof JoinToken>
export type JoinRequest = z.infer<typeof JoinRequest>
export type JoinReply = z.infer<typeof JoinReply>

/** A backup request. It carries the derived key and its parameters, never the passphrase. */
export const BackupRequest = z
  .strictObject({
    key: z
      .string()
      .regex(/^[A-Za-z0-9_-]{43}$/, 'expected 32 bytes as base64url')
      .describe('32 bytes derived from the passphrase, base64url.'),
    full: z.boolean().optional().describe('Also list the stored files, for a full backup.'),
    kdf: z.strictObject({
      name: z.literal('argon2id'),
      salt: z.string().regex(/^[A-Za-z0-9_-]{16,100}$/, 'expected base64url'),
      memory: z
        .int()
        .min(8192)
        .max(1 << 20)
        .describe('Memory cost, in KiB.'),
      passes: z.int().min(1).max(16),
      parallelism: z.int().min(1).max(16),
    }),
  })
  .meta({ id: 'BackupRequest' })
export type BackupRequest = z.infer<typeof BackupRequest>

const OnStorage = z.boolean().optional().describe('The files were moved from the nodes to a storage.')

export const UnsavedFiles = z
  .object({
    attempt: z.int(),
    node_name: z.string(),
    files: z.int(),
    bytes: z.int().describe('Counts against the storage quota of the owner.'),
    savable: z
      .boolean()
      .describe(
        'False for the files of a replaced attempt or a crashed host, which can only be downloaded or deleted.',
      ),
    in_progress: z
      .enum(['save', 'delete'])
      .nullable()
      .describe('The request that the node has not finished yet.'),
    cause: z.string().nullable().describe('Why the last request did not save all files.'),
  })
  .meta({ id: 'UnsavedFiles' })
export type UnsavedFiles = z.infer<typeof UnsavedFiles>

export const Task = z
  .object({
    id: z.string(),
    workload: z.string().describe('ID of the experiment that the task belongs to.'),
    role: z.string(),
    index: z.int(),
    state: State,
    reason: Reason.nullable(),
    attempt: z.int().describe('Attempt number. 0 until the task is first placed.'),
    node: z.string().nullable(),
    node_name: z.string().nullable().describe('Name of the node, or its ID if the node was removed.'),
    node_unreachable_since: Time.nullable().describe(
      'Set while the task holds resources on an unreachable node. The state is then the last known one.',
    ),
    cluster: Name.optional().describe('The compute cluster that runs it. If set, `node` only supervises it.'),
    runtime: RuntimeName.nullable(),
    isolation: z.enum(['container', 'none']).nullable(),
    resources: Resources,
    gpus: z.array(z.string()),
    image_id: z.string().nullable().optional().describe('Digest of the task’s image, as reported by Docker.'),
    exit_code: z.int().nullable(),
    oom_killed: z
      .boolean()
      .optional()
      .describe(
        'Whether a process of this attempt was killed for lack of memory. The task may still run or succeed.',
      ),
    started_at: Time.nullable(),
    finished_at: Time.nullable(),
    artifacts: z
      .object({
        files: z.int(),
        bytes: z.int(),
        copies: z.int(),
        on_storage: OnStorage,
        saved_at: Time.optional().describe('Changes up to this time are saved.'),
      })
      .nullable()
      .describe('The saved outputs. For a running task, this is its last sync.'),
    saving: z
      .boolean()
      .optional()
      .describe(
        'The command has exited, and its outputs are being stored. The task is Running, but holds only disk.',
      ),
    suspended: z
      .boolean()
      .optional()
      .describe(
        'The task is Running, but frozen. It holds only memory and disk, and continues on the same GPU.',
      ),
    transfer: Transfer.optional().describe('Set while a large input or output is on its way.'),
    safe_copy_at: Time.nullable()
      .optional()
      .describe(
        'Set while the task is Running: the time of its newest outputs that are on two nodes (one, in a cluster of one node), or null if there are none.',
      ),
    unsaved: z
      .array(UnsavedFiles)
      .optional()
      .describe('Outputs that are not stored, and exist only on the node that wrote them.'),
    log: z
      .object({ bytes: z.int(), copies: z.int(), on_storage: OnStorage })
      .nullable()
      .describe('Size and replica count of the log. Null until the attempt has ended and the log is sealed.'),
    results: z
      .record(z.string(), z.number())
      .optional()
      .describe('Last value of each metric (at most 12). Set when the task has ended.'),
    rank: z
      .int()
      .optional()
      .describe(
        'Position among the tasks of a distributed experiment, from 0. With torchrun, this is the node rank.',
      ),
    array_index: z.int().optional().describe('Index in the task array.'),
    evict: z
      .object({
        cause: z.enum([
          'preempted',
          'drained',
          'retry',
          'idle',
          'device_lost',
          'reserved',
          'peer_failed',
          'dependency_deleted',
          'completed',
        ]),
        reason: Reason,
        grace_seconds: z.int(),
        then: z.enum(['queue', 'stop', 'fail']),
        suspend: z.boolean().optional().describe('The node tries to suspend the task instead.'),
        at: Time,
      })
      .nullable()
      .optional()
      .describe(
        'Set while the task is being evicted from its node. `then` says what happens to it afterwards.',
      ),
    retried: z.int().optional().describe('Number of retries so far.'),
    not_before: Time.nullable()
      .optional()
      .describe('The task is not placed before this time (back-off after a failure).'),
    idle_since: Time.nullable()
      .optional()
      .describe(
        'Time since which the task’s GPUs (or other resources, if it has none) have been idle. Set after 10 minutes.',
      ),
    past: z
      .array(
        z.object({
          attempt: z.int(),
          node: z.string().nullable(),
          node_name: z
            .string()
            .nullable()
            .optional()
            .describe('Name of the node, or its ID if the node was removed.'),
          gpus: z.array(z.string()),
          reason: Reason.nullable(),
          exit_code: z.int().nullable(),
          started_at: Time.nullable(),
          finished_at: Time,
        }),
      )
      .optional()
      .describe('Earlier attempts, oldest first.'),
    resource_version: ResourceVersion,
  })
  .meta({ id: 'Task' })
export type Task = z.infer<typeof Task>

/** The maximum number of tags per experiment. Experiments are held in memory on every member. */
export const mostTags = 64
const TagKey = line(100)
  .min(1, 'expected at least one character')
  .refine(
    (key) => key === key.trim() && !key.includes('='),
    'must not contain "=", or start or end with a space',
  )

/** A merge patch (RFC 7396): omitted fields are unchanged, and null removes a value. */
export const ExperimentPatch = z
  .strictObject({
    description: text(8000).nullable().optional(),
    pinned: z.boolean().optional(),
    tags: z.record(TagKey, text(1000).nullable()).nullable().optional(),
    ...JobChanges.shape,
  })
  .meta({ id: 'ExperimentPatch' })
export type ExperimentPatch = z.infer<typeof ExperimentPatch>

export const Extension = z
  .strictObject({ by: seconds(1, 366 * 86_400).describe('Time to add to the limit, such as 2h.') })
  .meta({ id: 'Extension' })

/** An experiment as lists and watch streams carry it. Its size does not depend on its spec or its number of tasks. */
export const ExperimentSummary = z
  .object({
    id: z.string(),
    name: Name,
    owner: z.string(),
    handed_over_from: z.string().optional().describe('The user who submitted it, if it was handed over.'),
    quota_team: z
      .string()
      .optional()
      .describe(
        "The team whose compute quota it counts against: `spec.team`, or else its owner's team. This grants no access.",
      ),
    tags: z
      .record(z.string(), z.string())
      .describe('Tags that were set after submission. See also spec.tags.'),
    spec: z.object(
      ExperimentSpec.pick({ type: true, tags: true, team: true, cluster: true, queue: true, priority: true })
        .shape,
    ),
    pinned: z
      .boolean()
      .optional()
      .describe('Whether it and its children are exempt from the retention rules.'),
    expired: Expired.optional(),
    parent: z.string().optional().describe('ID of the pipeline or sweep that it belongs to.'),
    progress: Progress.optional().describe(
      'Set for a pipeline or a sweep, which has children instead of tasks.',
    ),
    command: z.string().optional().describe('The command of its first role, cut off after 200 characters.'),
    state: State,
    reason: Reason.nullable(),
    stop_requested: z.boolean(),
    created_at: Time,
    started_at: Time.nullable(),
    finished_at: Time.nullable(),
    limit_seconds: z
      .int()
      .nullable()
      .optional()
      .describe('Time limit of each task, from the spec or the queue. Null means no limit.'),
    time_limit_at: Time.optional().describe(
      'When a task reaches the time limit. Set only shortly before that.',
    ),
    task_counts: z.partialRecord(z.enum(runStates), z.int()).describe('Number of tasks in each state.'),
    pending: Allocated.describe('Total request of the tasks that are not placed yet.'),
    idle: z
      .object({ gpus: z.int(), since: Time })
      .nullable()
      .describe('GPUs that its running tasks hold without using them.'),
    oom_killed: z
      .boolean()
      .optional()
      .describe('Whether a process of any task was killed for lack of memory.'),
    saving: z
      .boolean()
      .optional()
      .describe('All of its unfinished tasks have exited, and are saving their outputs.'),
    suspended: z.boolean().optional().describe('All of its placed tasks are suspended, so it holds no GPU.'),
    transfer: Transfer.optional().describe(
      'The transfer of its tasks that has the most time left. Watch streams have it in `usage` instead.',
    ),
    warnings: z
      .array(Reason)
      .optional()
      .describe('Where the result may differ from what you expect, even if the job has succeeded.'),
    gpus: z.number().describe('GPUs requested by all tasks together.'),
    nodes: z
      .array(z.object({ id: z.string(), name: z.string(), unreachable: z.boolean() }))
      .describe('Nodes that run or ran its tasks.'),
    runtimes: z.array(RuntimeName),
    results: z
      .record(z.string(), z.number())
      .describe('Last metric values of the first task that ended with any.'),
    sharing: Sharing.optional(),
    resource_version: ResourceVersion,
  })
  .meta({ id: 'ExperimentSummary' })
export type ExperimentSummary = z.infer<typeof ExperimentSummary>

export const Experiment = ExperimentSummary.omit({ command: true })
  .extend({
    description: z.string().describe('Starts as the description in the spec, and can be edited.'),
    spec: ExperimentSpec,
    tasks: z.array(Task),
    queue_position: z
      .enum(['kept', 'reset'])
      .optional()
      .describe(
        'After an edit or extension of a pending job: whether it has kept its position, or is queued as of now.',
      ),
    model_notes: z
      .array(Reason)
      .optional()
      .describe('Which commits of its Hugging Face models the tasks got.'),
    script_notes: z
      .array(Reason)
      .optional()
      .describe(
        'The options that come from the #SBATCH lines of its script, and warnings about that script.',
      ),
    source_notes: z
      .array(Reason)
      .optional()
      .describe(
        'In the response to a submission: the job that `resume` continues, and the jobs that ambiguous names in `inputs` mean.',
      ),
    resume_notes: z
      .array(Reason)
      .optional()
      .describe(
        'Warnings for a job with `resume`, such as uploaded files that differ from the earlier outputs.',
      ),
    active_namesakes: z
      .array(z.string())
      .optional()
      .describe(
        "After a lookup by name: the IDs of the owner's older unfinished jobs with that name, oldest first.",
      ),
    name_conflict: z
      .string()
      .optional()
      .describe(
        'After a lookup by name: why its results can only be taken by ID, with the IDs to choose from.',
      ),
    plan: Explanation.optional().describe(
      'For a dry run: where the experiment would be placed, or why it would be pending.',
    ),
  })
  .meta({ id: 'Experiment' })
export type Experiment = z.infer<typeof Experiment>

export const Event = z
  .object({
    id: z.string().describe('Increases over time and can be used as a cursor.'),
    at: Time,
    code: z.string().describe('Stable event code, such as task.running.'),
    subject: z.object({
      kind: z.enum([
        ...workloadKinds,
        'task',
        'trash',
        'node',
        'cluster',
        'user',
        'team',
        'token',
        'identity_provider',
        'image',
        'registry',
        'runtime',
        'mirror',
        'queue',
        'quota',
        'reservation',
        ...kindNames,
      ]),
      id: z.string(),
    }),
    message: z.string().describe('In English.'),
    text: MessageSchema.optional(),
    reason: Reason.nullable(),
    actor: z.string(),
  })
  .meta({ id: 'Event' })
export type Event = z.infer<typeof Event>

export const LogLine = z
  .object({
    task: z.string(),
    attempt: z.int(),
    offset: z.int().describe('Byte offset of the next record in the attempt’s log. Use it to resume.'),
    time: z.string().describe('RFC 3339 time, with up to nanosecond precision.'),
    stream: z.enum(['stdout', 'stderr']),
    text: z.string(),
    live: z
      .array(z.object({ time: z.string(), stream: z.enum(['stdout', 'stderr']), text: z.string() }))
      .optional()
      .describe(
        'Only with `live=1`. If present, the event is not a line. It lists the task’s rows that can still change, such as progress bars, and replaces the previous list.',
      ),
  })
  .meta({ id: 'LogLine' })
export type LogLine = z.infer<typeof LogLine>

/** A metric value. NaN and the infinities are sent as strings, because JSON cannot represent them. */
// Not z.enum: TypeScript emits an invalid declaration for the key -Infinity.
export const MetricValue = z.union([z.number(), z.literal(['NaN', 'Infinity', '-Infinity'])])
export const MetricPoint = z
  .strictObject({
    key: line(250).min(1, 'expected a key'),
    value: MetricValue,
    step: z.int().default(0),
    time: Time.optional().describe('Default: the time when the agent received the point.'),
  })
  .meta({ id: 'MetricPoint' })
export const MetricBatch = z
  .strictObject({
    task: z
      .string()
      .max(200)
      .optional()
      .describe('Task that the points belong to. Default: the calling task, or else the first task.'),
    points: z.array(MetricPoint).min(1).max(1000),
    params: z
      .record(line(250).min(1, 'expected a key'), z.string().max(6000))
      .refine((all) => Object.keys(all).length <= 100, 'expected at most 100 entries')
      .optional()
      .describe("The run's parameters. The value of a parameter cannot be changed."),
  })
  .meta({ id: 'MetricBatch' })
export const MetricSeries = z
  .object({
    key: z.string(),
    task: z.string(),
    points: z.array(z.tuple([z.int(), MetricValue, Time])).describe('[step, value, time]'),
  })
  .meta({ id: 'MetricSeries' })
export type MetricPoint = z.infer<typeof MetricPoint>
export type MetricBatch = z.infer<typeof MetricBatch>
export type MetricSeries = z.infer<typeof MetricSeries>

export const Artifact = z
  .object({
    task: z.string(),
    attempt: z.int(),
    ...entryFields,
    copies: z.int(),
    unsaved: z
      .boolean()
      .optional()
      .describe('The entry is only on the node that wrote it, and has no digest.'),
    archive_only: z
      .boolean()
      .optional()
      .describe('An unsaved entry that is too sparse or too deeply nested for anything but the tar file.'),
  })
  .meta({ id: 'Artifact' })
export type Artifact = z.infer<typeof Artifact>

export const Blob = z.object({ sha256: Sha256, bytes: z.int(), copies: z.int() }).meta({ id: 'Blob' })
export type Blob = z.infer<typeof Blob>

/** One change on the event stream `/api/v2/watch`; the SSE `id` is the resource version after it. */
export const WatchEvent = z
  .discriminatedUnion('kind', [
    z.object({
      kind: z.literal('experiment'),
      type: z.enum(['ADDED', 'MODIFIED', 'DELETED']),
      object: ExperimentSummary,
    }),
    z.object({ kind: z.literal('node'), type: z.enum(['ADDED', 'MODIFIED', 'DELETED']), object: Node }),
    ...kindNames.map((kind) =>
      z.object({
        kind: z.literal(kind),
        type: z.enum(['ADDED', 'MODIFIED', 'DELETED']),
        object: kinds[kind].resource as z.ZodType<ResourceOf<KindName>>,
      }),
    ),
    z.object({ kind: z.literal('event'), type: z.literal('ADDED'), object: Event }),
    z.object({
      kind: z.literal('bookmark'),
      type: z.literal('BOOKMARK'),
      object: z.object({ resource_version: ResourceVersion, leader: z.string().nullable() }),
    }),
    z.object({
      kind: z.literal('usage'),
      type: z.literal('MODIFIED'),
      object: z.array(
        z.object({
          node: z.string(),
          liveness: Liveness,
          silent_ms: z.int().nullable(),
          usage: Usage.nullable(),
        }),
      ),
    }),
  ])
  .meta({ id: 'WatchEvent' })
export type WatchEvent = z.infer<typeof WatchEvent>
