import { z } from 'zod'
import { scriptSignals } from '../job-script/directives.ts'
import { formatBytes } from '../grammar/bytes.ts'
import { parseDuration } from '../grammar/duration.ts'
import { KernelUse, RunKernel } from '../kernels/kernel.ts'
import { faultsOfSecrets, secretsFields, secretsInput, secretUses } from '../kinds/secret.ts'
import { faultsOfVolumes, volumeFieldsOf, volumesFields, volumesInput } from '../kinds/volume.ts'
import { containerAsks, containerFields, containerInput } from '../cluster/policy.ts'
import {
  type ResourceRequest,
  resourceRequestError,
  parseResourceRequest,
} from '../grammar/resource-request.ts'
import { versionedRefPattern } from '../kinds/define.ts'
import { CudaCode } from '../cluster/cuda.ts'
import { ImageInput } from '../cluster/images.ts'
import { limits } from '../api/limits.ts'
import { fieldErrors, type FieldError } from '../api/problem-schema.ts'
import { pointer } from '../api/problem.ts'
import { Architecture } from '../cluster/nodes.ts'
import { Defaulted, defaultResources, Resources } from '../grammar/resources.ts'
import {
  distributedInput,
  distributedTypes,
  faultsOfDistributed,
  hasPeers,
  impliedRoles,
  inferType,
  isHelperRole,
  topLevelRoles,
} from './distributed.ts'
import { faultsOfInteractive } from './interactive.ts'
import { faultsOfInputs, outputsFields, outputsInput } from './inputs.ts'
import { notebookCommand, notebookInput } from './notebook-job.ts'
import { parsedBy, schedulingInput, schedulingWords } from './scheduling-input.ts'
import { CallEndpoints } from '../serving/call-endpoints.ts'
import { After } from './after.ts'
import { Server } from './server.ts'
import { ModelMount, ModelMountsInput } from '../kinds/model.ts'
import { GpuNeed, schedulingFields } from './scheduling.ts'
import { line, Name, Sha256, text } from '../grammar/text.ts'
import { asList } from './command-text.ts'
import { fieldError, invalid } from '../messages/validation.ts'
import { Code, CodeInput } from '../data/sources.ts'
import { dataFields, dataFieldsOf, dataInput, faultsOfData } from '../data/spec-fields.ts'
import { faultsOfSql, sandboxImage } from '../data/sql.ts'
import { Sweep } from '../flows/sweep.ts'
import { isDocument, resourceEntries } from '../flows/document.ts'
import { ImageRecipe } from '../cluster/image-build.ts'
import { MessageSchema } from '../api/reason.ts'

/** The experiment types in the requirements (E2). `adhoc` is an alias of `script`. */
export const experimentTypes = [
  'script',
  'distributed-tf',
  'distributed-pytorch',
  'mpi',
  'spark',
  'sql',
  'notebook',
  'template',
  'pipeline',
] as const
/** The types that have tasks. `contract/flows/` reads the others. */
const supportedTypes = ['script', 'notebook', 'sql', ...distributedTypes] as const

const EnvName = line(256).regex(/^[A-Za-z_][A-Za-z0-9_]*$/, invalid('variable'))
const Env = z
  .record(
    EnvName,
    z.union([text(32 * 1024), z.number().transform(String), z.boolean().transform(String)], {
      error: 'expected a string',
    }),
  )
  .refine((env) => Object.keys(env).length <= 512, 'expected at most 512 variables')
  .refine(
    (env) => !Object.keys(env).some((key) => key.startsWith('SUBMARINE_') && key !== 'SUBMARINE_NO_HOOKS'),
    'names that start with SUBMARINE_ are reserved',
  )

const Environment = z.union(
  [
    z.string().regex(versionedRefPattern, 'expected NAME, OWNER/NAME or NAME@VERSION'),
    z.strictObject({ image: ImageInput }),
  ],
  {
    error: 'expected the name of an environment or {image: …}',
  },
)

/** A list is run as it is; a text is a script, for which the node chooses the shell. */
const Command = z
  .union(
    [
      text(64 * 1024)
        .trim()
        .min(1, invalid('command'))
        .transform((script) => ['/bin/sh', '-c', script]),
      z
        .array(text(64 * 1024))
        .min(1, invalid('command'))
        .max(1024, { abort: true })
        .refine((words) => words[0] !== '', 'the first item must be a program name')
        .transform(asList),
    ],
    { error: 'expected a command as a string or a list of strings' },
  )
  .refine(
    (words) => words.reduce((sum, word) => sum + word.length, 0) <= 128 * 1024,
    'expected at most 128 KiB',
  )

/** As in `docker run --entrypoint`, a string is one program, and an empty one removes the image's entrypoint. */
const Entrypoint = z.union(
  [
    line(1024).transform((program) => (program === '' ? [] : [program])),
    z
      .array(text(1024))
      .max(32, { abort: true })
      .refine((words) => words[0] !== '', 'the first item must be a program name'),
  ],
  { error: 'expected a program, or a list of a program and its arguments' },
)
const Workdir = line(1024).min(1, 'expected a directory such as /app')

const Timeout = parsedBy(
  z.union([z.string(), z.number()], { error: 'expected a duration such as 30 mins, 1h30m or 45s' }),
  parseDuration,
)

const ResourceText = z.string().max(1000, 'expected at most 1000 characters')
const ResourceValue = z.union([z.string().max(300), z.number()])
const ResourceSpec = z
  .union(
    [ResourceText, z.record(z.string(), z.union([ResourceValue, z.record(z.string(), ResourceValue)]))],
    {
      error: resourceRequestError,
    },
  )
  .transform((input, ctx): ResourceRequest => {
    const parsed = parseResourceRequest(input)
    if (!('errors' in parsed)) return parsed
    for (const { path, message, params = {} } of parsed.errors)
      ctx.issues.push({ code: 'custom', message, params, path: [...path], input })
    return z.NEVER
  })

const RoleInput = z.strictObject({
  replicas: z
    .int('expected a whole number, such as 4')
    .min(1, 'expected at least 1')
    .max(limits.replicasPerRole, `expected at most ${limits.replicasPerRole}`)
    .default(1)
    .describe('Number of tasks.'),
  environment: Environment.optional().describe('Overrides the top-level environment.'),
  image: ImageInput.optional().describe('Short for environment: {image: …}.'),
  resources: ResourceSpec.optional().describe('Overrides the top-level resources.'),
  command: Command.optional().describe('Overrides the top-level command.'),
  entrypoint: Entrypoint.optional().describe('Overrides the top-level entrypoint.'),
  workdir: Workdir.optional().describe('Overrides the top-level working directory.'),
  env: Env.optional().describe('Variables to add to the top-level ones.'),
})

const SpecInput = z.strictObject({
  name: Name.describe('Name of the experiment. It does not have to be unique.'),
  description: text(8000).optional().describe('Description of the experiment. You can edit it later.'),
  type: z
    .enum(supportedTypes, { error: `expected one of: ${experimentTypes.join(', ')}` })
    .default('script')
    .describe('Type of experiment. It decides how the tasks are started and connected.'),
  environment: Environment.optional().describe(
    "The name of an environment, or {image: …}. Default: your default environment, or else the cluster's.",
  ),
  image: ImageInput.optional().describe('Container image. Short for environment: {image: …}.'),
  kernel: RunKernel.optional().describe(
    'Packages to install on top of the environment, such as {pip: [numpy]}.',
  ),
  code: CodeInput.optional().describe('Files to place in /code: an upload, a git repository or an archive.'),
  command: Command.optional().describe(
    "Command to run. A string is run by bash (or else sh) and stops at its first failing line. A list is run directly. Default: the image's CMD. Files written to /code and /output are saved.",
  ),
  entrypoint: Entrypoint.optional().describe(
    "Replaces the image's ENTRYPOINT, which receives the command as its arguments. An empty string removes it.",
  ),
  workdir: Workdir.optional().describe(
    "Working directory, absolute or relative to /code. Default: /code, or the image's WORKDIR if there is no code.",
  ),
  env: Env.default({}).describe('Environment variables.'),
  tags: z
    .array(line(64).min(1, 'expected at least one character'))
    .max(64, 'expected at most 64 tags')
    .default([])
    .describe('Tags for searching and filtering.'),
  resources: ResourceSpec.default({ resources: defaultResources, defaulted: ['cpu', 'memory'] }).describe(
    'Resources for each task, such as cpu: 4, memory: 16Gi, gpu: 1, gpu.model: A100, gpu.memory: 40Gi. Default: 1 CPU and 1 GiB, or with GPUs their share of a node.',
  ),
  timeout: Timeout.optional().describe('Time limit, such as 12h or 30 mins.'),
  interactive: z
    .boolean()
    .optional()
    .describe('Run the command on a terminal, with your home volume. `submarine run -it` sets this.'),
  tensorboard: z
    .literal(['enabled', 'disabled', true, false], 'expected enabled or disabled')
    .optional()
    .describe('Start TensorBoard when the experiment starts to run.'),
  after: After,
  rerun: Name.optional().describe(
    'An experiment whose image, package versions and data versions the tasks get. If one is gone, the submission is refused.',
  ),
  job_script: z
    .boolean()
    .optional()
    .describe(
      'Whether #SBATCH lines apply. Default: true, except in schedules and templates from before version 0.4.',
    ),
  pending_scripts: z
    .record(z.string().max(2048), z.string().max(64 * 1024))
    .optional()
    .describe('Only for a dry run before the code is uploaded: the text of the job script, by its path.'),
  call_endpoints: CallEndpoints,
  ...notebookInput,
  ...schedulingInput,
  ...containerInput,
  ...outputsInput,
  ...secretsInput,
  ...volumesInput,
  models: ModelMountsInput,
  ...distributedInput,
  ...dataInput,
  roles: z
    .record(z.string().regex(/^[a-z][a-z0-9]{0,19}$/, invalid('role')), RoleInput)
    .refine((roles) => Object.keys(roles).length > 0, 'expected at least one role')
    .refine((roles) => Object.keys(roles).length <= limits.roles, `expected at most ${limits.roles} roles`)
    .refine(
      (roles) => Object.values(roles).reduce((sum, role) => sum + role.replicas, 0) <= 1024,
      'expected at most 1024 tasks in total',
    )
    .optional()
    .describe(
      'Groups of tasks that start together, such as worker and ps. A role inherits the top-level fields that it does not set.',
    ),
})

const Role = z.strictObject({
  replicas: z.int(),
  environment: z
    .string()
    .optional()
    .describe('The environment that supplied the image, as OWNER/NAME@VERSION.'),
  image: z.string().optional(),
  image_digest: z
    .string()
    .optional()
    .describe(
      'Digest that the image name resolved to at submission. All tasks and attempts use it. Set for imported images, and for jobs with packages or several tasks if the registry has reported one.',
    ),
  image_arch: z
    .array(Architecture)
    .optional()
    .describe('CPU architectures of the imported image. Tasks run only on matching nodes.'),
  image_cuda: z
    .string()
    .optional()
    .describe(
      'GPU drivers that the image needs, in the syntax of NVIDIA_REQUIRE_CUDA. Applies if the role has GPUs.',
    ),
  gpu_code: CudaCode.optional().describe(
    'The CUDA code of the role’s serving image. Tasks get only GPUs that can run it.',
  ),
  image_build: z
    .string()
    .optional()
    .describe('ID of the build that adds system packages to the image. Tasks run its result.'),
  kernels: z.array(KernelUse).optional().describe('Sets of packages, in the order of their activation.'),
  resources: Resources,
  gpu: GpuNeed.optional(),
  defaulted: Defaulted.optional(),
  job_script: z
    .object({
      name: Name.optional().describe('The job name in the script.'),
      tasks: z.int().optional().describe('The number of Slurm tasks that share the CPUs.'),
      variables: z.array(z.string()).optional().describe('The SLURM_ variables that tasks get.'),
      signal: z
        .object({ name: z.enum(scriptSignals), seconds: z.int() })
        .optional()
        .describe('The signal that the script gets, this many seconds before its time limit.'),
      handles_srun: z
        .literal(true)
        .optional()
        .describe('Set if the script tests the result of every `srun`.'),
      notes: z.array(MessageSchema),
    })
    .optional()
    .describe('Set if the command is a script with #SBATCH lines, or names one.'),
  command: z.array(z.string()).describe("Empty to run the image's CMD."),
  entrypoint: z.array(z.string()).optional(),
  workdir: z.string().optional(),
  env: z.record(z.string(), z.string()),
  server: Server.optional(),
})

/** The canonical spec, as stored and returned by the API. Defaults are filled in, and every role is complete. */
export const ExperimentSpec = z
  .strictObject({
    name: Name,
    description: z.string().optional(),
    type: z.enum([...supportedTypes, 'pipeline', 'sweep', 'register', 'deploy']),
    sweep: Sweep.optional(),
    kernel: RunKernel.optional(),
    image_recipe: ImageRecipe.optional().describe('Set for a build that produces an image.'),
    code: Code.optional(),
    tags: z.array(z.string()),
    timeout_seconds: z.int().optional(),
    interactive: z.literal(true).optional(),
    tensorboard: z.literal('enabled').optional(),
    after: z.array(Name).optional().describe('Names are replaced by IDs at submission.'),
    rerun: Name.optional().describe('ID of the job whose image, packages and data it got.'),
    call_endpoints: z.literal(true).optional(),
    ...notebookInput,
    notebook_content: Sha256.optional().describe('The content of a stored notebook at submission.'),
    ...schedulingFields,
    ...containerFields,
    ...outputsFields,
    ...secretsFields,
    ...volumesFields,
    models: z.array(ModelMount).optional(),
    ...dataFields,
    roles: z.record(z.string(), Role),
  })
  .meta({ id: 'ExperimentSpec' })
export type ExperimentSpec = z.infer<typeof ExperimentSpec>
/** The spec that the scheduler and the nodes run. An experiment's spec is used as it is; other kinds generate one. */
export type WorkloadSpec = ExperimentSpec
export type RoleSpec = z.infer<typeof Role>

/** The spec as users write it. It appears in the OpenAPI document, and `parseSpec` parses it. */
export const ExperimentInput = SpecInput.meta({ id: 'ExperimentInput' })
export type ExperimentInput = z.input<typeof SpecInput>

export type ParsedSpec = { spec: ExperimentSpec } | { errors: FieldError[] }

/** Parses a spec, including the field aliases from the requirements. Each error has a JSON pointer into the input. */
export function parseSpec(input: unknown): ParsedSpec {
  const { value, moved, errors } = readDesignSpelling(input)
  if (errors.length) return { errors }
  const parsed = SpecInput.safeParse(value)
  if (!parsed.success)
    return {
      errors: fieldErrors(parsed.error, [], SpecInput).map((e) => ({
        ...e,
        pointer: original(e.pointer, moved),
      })),
    }
  const faults = faultsOfDistributed(parsed.data)
  if (faults.length) return { errors: faults.map((e) => ({ ...e, pointer: original(e.pointer, moved) })) }
  const data = { ...parsed.data, roles: impliedRoles(parsed.data) }
  if (data.nodes) data.placement ??= 'spread'
  const bytes = expandedBytes(data)
  if (bytes <= limits.specBytes) return canonical(data, moved)
  const message = `the spec is ${formatBytes(bytes)} with the command and variables of every role; the limit is ${formatBytes(limits.specBytes)}. Put large values in a file and upload it with the code`
  return { errors: [{ pointer: original('', moved), message }] }
}

/** Returns the field `pending_scripts` of a valid input. The canonical spec does not have it. */
export const pendingScripts = (input: unknown): Record<string, string> =>
  (readDesignSpelling(input).value as ExperimentInput | undefined)?.pending_scripts ?? {}

/** Whether a valid input has `job_script: false`. The canonical spec does not have that field. */
export const ignoresJobScript = (input: unknown): boolean =>
  (readDesignSpelling(input).value as ExperimentInput | undefined)?.job_script === false

/** Whether a valid input has a number of GPUs for a role. The canonical spec does not tell `gpu: 0` from no number. */
export function hasGpuCount(input: unknown, role: string): boolean {
  const spec = readDesignSpelling(input).value as ExperimentInput | undefined
  return !!resourceEntries(spec?.roles?.[role]?.resources ?? spec?.resources)?.some(
    ([key, value]) => /gpu$/i.test(key) && (!isDocument(value) || 'count' in value),
  )
}

/** Size of a value as JSON, in bytes of UTF-8. */
export const jsonBytes = (value: unknown): number => new TextEncoder().encode(JSON.stringify(value)).length

/** An upper bound for the size of the canonical spec, computed without building it. */
function expandedBytes({
  command,
  env,
  resources,
  environment,
  entrypoint,
  workdir,
  roles,
  ...rest
}: z.output<typeof SpecInput>): number {
  const all = Object.values<Partial<z.output<typeof RoleInput>>>(roles ?? { worker: {} })
  const inheritors = all.filter((role) => !role.command).length
  return (
    jsonBytes([rest, roles]) +
    all.length * jsonBytes([env, resources, environment, entrypoint, workdir]) +
    inheritors * jsonBytes(command)
  )
}

function canonical(input: z.output<typeof SpecInput>, moved: ReadonlyMap<string, string>): ParsedSpec {
  const errors: FieldError[] = []
  const roles: ExperimentSpec['roles'] = {}
  for (const [name, role] of Object.entries<Partial<z.output<typeof RoleInput>>>(
    input.roles ?? { worker: {} },
  )) {
    const environment =
      input.type === 'sql' ? { image: sandboxImage } : (role.environment ?? input.environment)
    const given = isHelperRole(input.type, name, input.roles ?? {}) ? [] : (role.command ?? input.command)
    const command = input.notebook ? notebookCommand(input.notebook, input.parameters) : given
    const entrypoint = role.entrypoint ?? input.entrypoint ?? (input.notebook ? [] : undefined)
    const workdir = role.workdir ?? input.workdir
    // The CMD of a default image is usually a shell, which would exit at once and hide the mistake.
    if (!command && input.type !== 'notebook' && !(entrypoint ? entrypoint.length : environment))
      errors.push(
        fieldError(original(input.roles ? `/roles/${name}/command` : '/command', moved), invalid('command')),
      )
    roles[name] = {
      replicas: role.replicas ?? 1,
      ...(typeof environment === 'string' ? { environment } : environment),
      ...(role.resources ?? input.resources),
      command: command ?? [],
      ...(entrypoint ? { entrypoint } : {}),
      ...(workdir ? { workdir } : {}),
      env: { ...input.env, ...role.env },
    }
  }
  errors.push(
    ...faultsOfNotebook(input),
    ...faultsOfArray(input, moved),
    ...faultsOfRestart(input, roles, moved),
    ...faultsOfInteractive(input),
    ...faultsOfSecrets(input.secrets),
    ...faultsOfInputs(input.inputs, input.mounts),
    ...faultsOfVolumes(input),
    ...faultsOfData(input),
    ...faultsOfSql(input).map((fault) => ({ ...fault, pointer: original(fault.pointer, moved) })),
  )
  if (errors.length) return { errors }
  const { name, description, type, code, tags, timeout } = input
  return {
    spec: {
      name,
      ...(description ? { description } : {}),
      type,
      ...(input.kernel ? { kernel: input.kernel } : {}),
      ...(input.notebook ? { notebook: input.notebook, parameters: input.parameters ?? {} } : {}),
      ...(code ? { code } : {}),
      tags,
      ...(timeout ? { timeout_seconds: timeout } : {}),
      ...(input.interactive ? { interactive: true } : {}),
      ...(input.tensorboard && input.tensorboard !== 'disabled' ? { tensorboard: 'enabled' } : {}),
      ...(input.after?.length ? { after: input.after } : {}),
      ...(input.rerun ? { rerun: input.rerun } : {}),
      ...(input.call_endpoints ? { call_endpoints: true } : {}),
      ...scheduling(input),
      ...containerAsks(hasPeers({ type, roles }) ? { ...input, network: 'host' } : input),
      ...(input.inputs?.length ? { inputs: input.inputs } : {}),
      ...(input.resume ? { resume: input.resume } : {}),
      ...(input.sync_interval ? { sync_interval_seconds: input.sync_interval } : {}),
      ...secretUses(input.secrets),
      ...volumeFieldsOf(input),
      ...(input.models?.length ? { models: input.models } : {}),
      ...dataFieldsOf(input),
      roles,
    },
  }
}

function faultsOfNotebook({ type, notebook, parameters, command }: z.output<typeof SpecInput>): FieldError[] {
  if (type !== 'notebook')
    return (notebook ?? parameters)
      ? [{ pointer: '/type', message: 'must be notebook to use "notebook" or "parameters"' }]
      : []
  if (!notebook === !command)
    return [{ pointer: '/notebook', message: 'expected either a notebook, or a command that calls runipy' }]
  return []
}

/** Returns only the scheduling fields that are set, so that the queue's defaults can apply to the others. */
function scheduling({ grace, idle_stop, ...given }: z.output<typeof SpecInput>): Partial<ExperimentSpec> {
  const read = {
    ...Object.fromEntries(
      Object.keys(schedulingFields).map((key) => [key, given[key as keyof typeof given]]),
    ),
    grace_seconds: grace,
    idle_stop_seconds: idle_stop,
  }
  return Object.fromEntries(Object.entries(read).filter(([, value]) => value !== undefined))
}

/** An array's tasks are independent, so it cannot have several roles or replicas. */
function faultsOfArray(
  { array, roles }: z.output<typeof SpecInput>,
  moved: ReadonlyMap<string, string>,
): FieldError[] {
  if (!array || !roles) return []
  const [name = '', ...more] = Object.keys(roles)
  if (more.length)
    return [
      {
        pointer: original('/array', moved),
        message: `an array requires exactly one role, not ${more.length + 1}`,
      },
    ]
  if ((roles[name]?.replicas ?? 1) === 1) return []
  const message = 'must be 1 for an array, which runs one task per index'
  return [{ pointer: original(`/roles/${name}/replicas`, moved), message }]
}

/** Validates the restart policy. A gang cannot use `always`, because a finished task cannot restart alone. */
function faultsOfRestart(
  { restart, retries, array }: z.output<typeof SpecInput>,
  roles: ExperimentSpec['roles'],
  moved: ReadonlyMap<string, string>,
): FieldError[] {
  const tasks = Object.values(roles).reduce((sum, { replicas }) => sum + replicas, 0)
  if (restart === 'always' && !array && tasks > 1)
    return [
      {
        pointer: original('/restart', moved),
        message: `expected never or on-failure for ${tasks} tasks that start together`,
      },
    ]
  if (restart === 'never' && retries?.limit)
    return [{ pointer: original('/retries', moved), message: 'cannot be combined with restart: never' }]
  return []
}

interface DesignReading {
  value: unknown
  /** Maps each new pointer to the pointer in the user's input. */
  moved: Map<string, string>
  errors: FieldError[]
}

/** Converts the field aliases of requirement E2 to canonical names. Setting both a field and its alias is an error. */
function readDesignSpelling(input: unknown): DesignReading {
  const moved = new Map<string, string>()
  const errors: FieldError[] = []
  let value: unknown = input
  let prefix = ''
  if (isDocument(value) && Object.keys(value).length === 1 && 'experiment' in value) {
    value = value.experiment
    prefix = '/experiment'
    moved.set('', prefix)
  }
  if (!isDocument(value)) return { value, moved, errors }
  const spec: Record<string, unknown> = { ...value }
  const written = (at: string) => moved.get(at) ?? prefix + at
  const rename = (
    object: Record<string, unknown>,
    at: string,
    from: string,
    to: string,
    read = (v: unknown) => v,
  ) => {
    if (!Object.hasOwn(object, from)) return
    if (Object.hasOwn(object, to))
      errors.push({
        pointer: written(at) + pointer([from]),
        message: `is an alias of "${to}", which is also set`,
      })
    object[to] = read(object[from])
    moved.set(at + pointer([to]), written(at) + pointer([from]))
    delete object[from]
  }
  const readRole = (object: Record<string, unknown>, at: string) => {
    rename(object, at, 'parameter', 'command')
    if (object.image !== undefined) {
      rename(object, at, 'image', 'environment', (image) => ({ image }))
      moved.set(`${at}/environment/image`, `${written(at)}/image`)
    }
    rename(object, at, 'resource_constraint', 'resources', (v) =>
      isDocument(v) && Object.keys(v).length === 1 && 'res' in v ? v.res : v,
    )
  }
  readRole(spec, '')
  for (const [from, to] of Object.entries(schedulingWords)) rename(spec, '', from, to)
  if (spec.type === 'adhoc') spec.type = 'script'
  if (spec.nodes !== undefined) spec.type ??= inferType(spec.command)
  // These roles are implied, so their errors belong to the top level.
  if (spec.nodes !== undefined && !spec.roles)
    moved.set('/roles/worker', prefix).set('/roles/worker/replicas', `${prefix}/nodes`)
  if (spec.type === 'spark' && !(isDocument(spec.roles) && spec.roles['driver']))
    moved.set('/roles/driver', prefix)
  for (const role of topLevelRoles)
    if (Object.hasOwn(spec, role)) {
      if (isDocument(spec.roles) && Object.hasOwn(spec.roles, role))
        errors.push({ pointer: `${prefix}/${role}`, message: `role "${role}" is also defined under roles` })
      spec.roles = { ...(isDocument(spec.roles) ? spec.roles : {}), [role]: spec[role] }
      moved.set(`/roles/${role}`, `${prefix}/${role}`)
      delete spec[role]
    }
  if (isDocument(spec.roles)) {
    const roles = (spec.roles = { ...spec.roles })
    for (const [name, role] of Object.entries(roles))
      if (isDocument(role)) {
        const copy = (roles[name] = { ...role })
        readRole(copy, `/roles/${name}`)
      }
  }
  return { value: spec, moved, errors }
}

/** Maps a pointer in the normalized spec back to the user's input, using the longest moved prefix. */
function original(at: string, moved: ReadonlyMap<string, string>): string {
  for (let end = at.length; end >= 0; end = at.lastIndexOf('/', end - 1)) {
    const from = moved.get(at.slice(0, end))
    if (from !== undefined) return from + at.slice(end)
    if (end === 0) break
  }
  return at
}
