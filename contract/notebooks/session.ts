import { z } from 'zod'
import { Reason } from '../api/reason.ts'
import { Sharing } from '../api/sharing.ts'
import { Defaulted, Resources } from '../grammar/resources.ts'
import { Name, Time } from '../grammar/text.ts'
import { Deployment } from '../kinds/endpoint.ts'
import { editorNames } from './editors.ts'

const GiB = 1024 ** 3
/** CPUs, and memory in bytes. */
export const sessionSizes = {
  S: { cpu: 1, memory: 2 * GiB },
  M: { cpu: 4, memory: 16 * GiB },
  L: { cpu: 8, memory: 64 * GiB },
} as const

/** The options that a session takes from the last start of its name. */
export const reusedFields = [
  'editor',
  'environment',
  'kernel',
  'size',
  'resources',
  'idle_seconds',
  'env',
  'secrets',
  'storages',
  'call_endpoints',
  'cluster',
  'queue',
  'priority',
  'constraints',
  'team',
  'mounts',
  'volumes',
  'inputs',
  'models',
  'datasets',
] as const
const droppable = [...reusedFields, 'shared', 'code']

/** Fields that experiments also have use their syntax. */
export const SessionInput = z
  .strictObject({
    name: Name.default('notebook').describe(
      'If you have a notebook with this name, a private session opens it.',
    ),
    editor: z.enum(editorNames).optional().describe('JupyterLab (the default), or VS Code (code-server).'),
    size: z.enum(['S', 'M', 'L']).optional().describe('Default: S, or with GPUs their share of a node.'),
    resources: z
      .record(z.string(), z.union([z.string(), z.number()]))
      .optional()
      .describe('Overrides values of the size.'),
    shared: z
      .boolean()
      .optional()
      .describe('Other users can be let in. It gets no home volume and no personal secrets.'),
    idle_seconds: z
      .int()
      .min(10)
      .max(7 * 86_400)
      .optional()
      .describe(
        'The session is stopped or suspended after this long without activity. Default: 3600, or the setting session-idle-limit if it is shorter.',
      ),
    environment: Deployment.shape.environment.describe('The name of an environment, or {image: …}.'),
    secrets: Deployment.shape.secrets.describe('Secrets, as NAME, {name, env} or {name, file}.'),
    ...Deployment.pick({
      kernel: true,
      code: true,
      env: true,
      call_endpoints: true,
      mounts: true,
      cluster: true,
      queue: true,
      priority: true,
      constraints: true,
    }).shape,
    inputs: z
      .array(z.string())
      .optional()
      .describe('Outputs of experiments to mount read-only, as EXPERIMENT[/PATH]:TARGET.'),
    models: z.array(z.string()).optional(),
    volumes: z.array(z.string()).optional(),
    datasets: z.array(z.string()).optional(),
    storages: z.array(z.string()).optional(),
    team: Name.optional(),
    reuse: z
      .boolean()
      .optional()
      .describe(
        'Unless false, omitted and empty fields are those of your last start of this name. `resources`, `env` and `kernel` are merged by key. With false, a workspace retains its image and packages.',
      ),
    unset: z
      .array(
        z
          .string()
          .max(300, { abort: true })
          .regex(
            new RegExp(`^(${droppable.join('|')}|(env|resources|kernel)\\..+)$`),
            `expected env.KEY, resources.KEY, kernel.KEY, or one of ${droppable.join(', ')}`,
          ),
      )
      .max(256)
      .optional()
      .describe('Fields not to take from the last start, such as secrets, env.SPLIT or resources.gpu.'),
  })
  .meta({ id: 'SessionInput' })
export type SessionInput = z.output<typeof SessionInput>

export type ReusedFields = Pick<SessionInput, (typeof reusedFields)[number]>

/** A running JupyterLab, VS Code or TensorBoard. */
export const Session = z
  .object({
    id: z.string().describe("Works like an experiment's ID for logs, shells, files, sharing and stopping."),
    name: Name,
    owner: z.string(),
    editor: z.enum(editorNames).optional().describe('Absent for TensorBoard.'),
    shared: z.boolean(),
    workspace: z.string().describe('Where it works: home, or /code as code:NAME or shared:NAME.'),
    volume: Name.optional().describe('The volume at /code, which the next session of this name gets too.'),
    warnings: z
      .array(Reason)
      .optional()
      .describe(
        'Conflicts, failures, and deleted or replaced files when its code was applied to that volume. The response to a start has a forecast.',
      ),
    tensorboard: z
      .array(z.string())
      .optional()
      .describe('For TensorBoard: the IDs of the experiments that it shows.'),
    sharing: Sharing,
    state: z
      .enum(['pending', 'starting', 'ready', 'suspended', 'stopping', 'stopped', 'failed'])
      .describe('`suspended`: it retains its variables without a GPU. Opening it queues it for that GPU.'),
    reason: Reason.nullable(),
    node: z.string().nullable().describe("The node's name."),
    cluster: Name.optional().describe('Its compute cluster. Absent for the built-in cluster.'),
    environment: z.string().nullable().describe('Its environment, or else its image.'),
    resources: Resources,
    defaulted: Defaulted.optional(),
    reused: z
      .record(z.string(), z.unknown())
      .optional()
      .describe('Only in the response to a start: the fields that were taken from the last one.'),
    conflicts: z
      .array(
        z.object({
          volume: z.string(),
          id: z.int(),
          node: z.string(),
          saved: z.boolean().describe('false until the node has returned.'),
        }),
      )
      .optional()
      .describe('The conflict copies of its volumes: files that a lost node had not synced.'),
    created_at: Time,
    stops_at: Time.nullable().describe(
      'Set while the session is about to be stopped or suspended for being idle.',
    ),
  })
  .meta({ id: 'Session' })
export type Session = z.output<typeof Session>

export const RestoreProgress = z
  .object({
    volume: z.string(),
    conflict: z.int(),
    bytes: z.int().describe('Bytes sent to the session so far.'),
    result: z
      .object({
        restored: z.int().describe('Number of files that were missing or older.'),
        set_aside: z.int().describe('Number of older versions that were put in `directory`.'),
        directory: z.string(),
        warning: Reason.nullable().describe(
          'Set if the conflict copy lacks files, which are then only on its node.',
        ),
      })
      .optional()
      .describe('Set in the last event of each conflict copy.'),
  })
  .meta({ id: 'RestoreProgress' })
export type RestoreProgress = z.output<typeof RestoreProgress>

export const isActive = ({ state }: Session): boolean =>
  ['pending', 'starting', 'ready', 'suspended'].includes(state)
