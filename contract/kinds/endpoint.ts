import { z } from 'zod'
import { Defaulted, Resources } from '../grammar/resources.ts'
import { Reason } from '../api/reason.ts'
import { ArtifactPath, line, Name, text, Time } from '../grammar/text.ts'
import { RunKernel } from '../kernels/kernel.ts'
import { CallEndpoints } from '../serving/call-endpoints.ts'
import { MemoryEstimate } from '../serving/memory.ts'
import { servingProtocols } from '../serving/protocols.ts'
import { ModelTask } from '../serving/tasks.ts'
import { PriorityClass } from '../workload/scheduling.ts'
import { defineKind } from './define.ts'
import { ModelRef } from './model.ts'
import { Code } from '../data/sources.ts'

/** How many revisions of an endpoint are retained for a rollback. */
export const revisionsRetained = 5
export const maxReplicas = 64
/** The size of an endpoint's deployment fields as JSON, in bytes. */
export const deploymentBytes = 16 * 1024

const Scalar = z.union([z.string(), z.number()])
const Words = z.array(text(deploymentBytes))

/** The configuration of the replicas. A change starts a rolling update. Fields that experiments also have use their syntax. */
export const Deployment = z.object({
  model: ModelRef.optional().describe(
    'The model to serve. With @ALIAS, the endpoint follows the alias. A bare name is pinned to its latest version.',
  ),
  base_model: ModelRef.optional().describe(
    "The base of a PEFT adapter, or of a checkpoint without a tokenizer. Default: your or an admin's import of the model that the files name.",
  ),
  task: ModelTask.optional().describe("What the model does. Default: read from the model's files."),
  trust_remote_code: z
    .boolean()
    .optional()
    .describe("Allows the runtime to run Python code from the model's files."),
  runtime: Name.optional().describe(
    "Serving runtime. Default: chosen from the model's files, or from `script` or `command`.",
  ),
  environment: z
    .union([z.string(), z.strictObject({ image: z.string() })])
    .optional()
    .describe("The name of an environment, or {image: …}. Default: the runtime's image."),
  kernel: RunKernel.optional().describe(
    "Packages to install on top of the environment. Default: those of the code's project.",
  ),
  code: Code.optional().describe('Files to place in /code: an upload, a git repository or an archive.'),
  script: ArtifactPath.optional().describe('A Python file in the code that defines `load` and `predict`.'),
  command: z
    .union([text(deploymentBytes), Words])
    .optional()
    .describe("Replaces the runtime's command. It can contain {host}, {port}, {model} and {name}."),
  args: Words.optional().describe("Further arguments for the runtime's command."),
  port: z
    .int()
    .min(1)
    .max(65_535)
    .optional()
    .describe('The port that the server listens on, if it is fixed.'),
  health_path: line(200)
    .regex(/^\/[!-~]*$/, 'expected a path such as /health')
    .optional()
    .describe("The path of the readiness check. Default: the runtime's."),
  protocol: z
    .enum(servingProtocols)
    .optional()
    .describe("The API that the server speaks. `openai` lists it under /v1. Default: the runtime's."),
  env: z
    .record(z.string(), z.union([Scalar, z.boolean()]))
    .optional()
    .describe('Environment variables.'),
  secrets: z
    .array(z.union([z.string(), z.record(z.string(), z.union([z.string(), z.boolean()]))]))
    .optional()
    .describe("Secrets of the endpoint's owner, as NAME, {name, env} or {name, file}."),
  call_endpoints: CallEndpoints,
  mounts: z.array(z.string()).optional().describe('Host paths to mount, as PATH[:TARGET[:rw]].'),
  resources: z
    .union([z.string(), z.record(z.string(), z.union([Scalar, z.record(z.string(), Scalar)]))])
    .optional()
    .describe("Resources of each replica. Unless set, the memory is estimated from the model's size."),
  cluster: Name.optional().describe('Compute cluster to run on.'),
  queue: Name.optional().describe('Queue of the replicas.'),
  priority: PriorityClass.optional().describe('Priority of the replicas.'),
  constraints: z.array(z.string()).optional().describe('Node constraints, such as gpu.model = A100.'),
})
export type Deployment = z.output<typeof Deployment>

const upTo = (most: number, least = 1) => z.int().min(least).max(most)
const day = 86_400

/** How an endpoint scales. A change restarts nothing. */
const settings = {
  min_replicas: upTo(maxReplicas, 0).describe(
    'Minimum number of replicas. With 0, an idle endpoint releases its resources, and a request wakes it.',
  ),
  max_replicas: upTo(maxReplicas).describe('Maximum number of replicas. It is at least `min_replicas`.'),
  concurrency: upTo(10_000).describe(
    'The number of requests in flight per replica that autoscaling aims for.',
  ),
  canary_percent: upTo(100).describe(
    'The share of requests that a new revision gets. 100 completes the update.',
  ),
  stopped: z.boolean().describe('A stopped endpoint has no replicas, and requests do not wake it.'),
  idle_seconds: upTo(7 * day).describe(
    'A replica above the minimum stops after it was not needed for this long.',
  ),
  yield_idle_seconds: upTo(day).describe('Replaces `idle_seconds` while pending work needs the resources.'),
  yield_busy_seconds: upTo(day).describe(
    'A busy replica above the minimum is drained once it has served, and pending work has waited, for this long.',
  ),
  hold_seconds: upTo(3600, 0).describe('How long a request waits for a replica before it gets status 503.'),
  start_seconds: upTo(day).describe('How long a new replica may take to become ready.'),
  drain_seconds: upTo(3600, 0).describe('How long a stopping replica may take to finish its requests.'),
}
export const EndpointPatch = z.strictObject(settings).partial().meta({ id: 'EndpointPatch' })
export type EndpointPatch = z.output<typeof EndpointPatch>
export type EndpointSettings = z.output<z.ZodObject<typeof settings>>

export const defaultSettings: EndpointSettings = {
  min_replicas: 1,
  max_replicas: 1,
  concurrency: 4,
  canary_percent: 100,
  stopped: false,
  idle_seconds: 900,
  yield_idle_seconds: 60,
  yield_busy_seconds: 600,
  hold_seconds: 300,
  start_seconds: 1800,
  drain_seconds: 300,
}

const Replica = z.object({
  id: z.string().describe('A workload ID. The log, event, explain and exec routes of experiments accept it.'),
  revision: z.int(),
  state: z.enum(['pending', 'starting', 'ready', 'draining', 'suspended', 'failed', 'stopped']),
  node: z.string().nullable().describe('Name of its node.'),
  cluster: Name.optional().describe('The compute cluster that runs it. If set, `node` only supervises it.'),
  reason: Reason.nullable(),
  created_at: Time,
  ready_at: Time.nullable(),
})

const Revision = z.object({
  revision: z.int(),
  model: z.string().nullable().describe('OWNER/NAME@VERSION.'),
  file: z.string().optional().describe('The file or subdirectory of the model that is loaded.'),
  base: z.string().optional().describe('The base model, as OWNER/NAME@VERSION.'),
  runtime: z.string(),
  image: z.string().nullable(),
  resources: Resources.optional().describe('The resources of each replica.'),
  defaulted: Defaulted.optional(),
  context_tokens: z.int().optional().describe('The context length that its replicas have reported.'),
  memory: MemoryEstimate.optional().describe('The estimated memory of each replica, in bytes.'),
  notes: z
    .array(Reason)
    .optional()
    .describe('Advice on its size, such as how many GPUs would hold the model.'),
  warnings: z.array(Reason).optional().describe('The warnings of its last deployment.'),
  traffic_percent: z.int().describe('The share of requests that it is meant to get.'),
  failure: Reason.nullable().describe('Why its last replica failed, until another one is ready.'),
  created_at: Time,
})

/** A model server with a stable URL on every node. Everyone who can read an endpoint can call it. */
export const endpointKind = defineKind({
  kind: 'endpoint',
  plural: 'endpoints',
  spec: { ...Deployment.shape, ...settings },
  // A PUT leaves omitted settings as they are, except that it resets `stopped` and `canary_percent`.
  input: { ...Deployment.shape, ...EndpointPatch.shape },
  status: {
    state: z
      .enum(['pending', 'starting', 'ready', 'updating', 'idle', 'stopped', 'failed'])
      .describe('`idle`: scaled to zero. After a failed update, the state is that of the previous revision.'),
    reason: Reason.nullable().describe('Why the endpoint or its update is pending or has failed.'),
    path: z.string().describe("The endpoint's path on the gateway of every node."),
    protocols: z.array(z.enum(servingProtocols)),
    model_task: ModelTask.nullable().describe('What the model does, if that is known.'),
    vision: z.boolean().describe('Whether the model is known to take images in chat messages.'),
    context_tokens: z
      .int()
      .nullable()
      .describe(
        'The tokens that one request can use, if known. It is an estimate until a replica has started.',
      ),
    revision: z.int().describe('The revision that was deployed last.'),
    stable_revision: z.int().nullable().describe('The last revision whose rollout completed.'),
    ready_replicas: z.int(),
    replicas: z.array(Replica).describe('The current replicas and the last few that ended, newest first.'),
    revisions: z.array(Revision).describe('Newest first.'),
  },
  versioned: false,
  shareLevels: ['read', 'write', 'admin'],
  examples: [
    { command: 'python3 -m http.server {port}', environment: { image: 'python:3.12' } },
    { command: 'python3 -m http.server {port}', environment: { image: 'python:3.13' }, max_replicas: 2 },
  ],
})
export type Endpoint = z.output<typeof endpointKind.resource>
export type EndpointInput = z.output<typeof endpointKind.input>

export const Rollback = z
  .strictObject({
    revision: z.int().optional().describe('Default: the revision that served before the last one.'),
  })
  .meta({ id: 'Rollback' })
