import { formatMount } from '../../../contract/cluster/policy.ts'
import { commandText } from '../../../contract/workload/command-text.ts'
import { inferType, topLevelRoles } from '../../../contract/workload/distributed.ts'
import { formatInput } from '../../../contract/workload/inputs.ts'
import { formatModelMount } from '../../../contract/kinds/model.ts'
import { formatVolumeMount } from '../../../contract/kinds/volume.ts'
import type { RestartPolicy } from '../../../contract/workload/scheduling.ts'
import { arrayText, bytesText, specToInput, secondsText } from '../../../contract/workload/spec-to-input.ts'
import { defaultBackoff } from '../../../contract/workload/scheduling-input.ts'
import {
  type ExperimentInput,
  type ExperimentSpec,
  hasGpuCount,
  parseSpec,
  type RoleSpec,
} from '../../../contract/workload/spec.ts'
import { fromKernel, kernelOf, type KernelValues } from '../../kinds/environment/kernel-form.ts'
import { codeAsTyped, dataOf, fromData } from './form-data.ts'

/** The form's values, as typed. */
export interface FormValues extends KernelValues {
  name: string
  type: NonNullable<ExperimentInput['type']>
  query: string
  project: string
  tensorboard: 'enabled' | ''
  /** "yes" if the tasks may call endpoints, or empty. */
  calls: string
  /** A reference to an environment. If it is set, `image` is ignored. */
  environment: string
  image: string
  command: string
  /** A program, or a JSON list as in a Dockerfile. Empty: the image's. */
  entrypoint: string
  workdir: string
  cpu: string
  memory: string
  gpus: string
  /** Part of the model's name. */
  gpuModel: string
  /** Minimum memory per GPU. */
  gpuMemory: string
  timeout: string
  /** Empty: never. */
  restart: Exclude<RestartPolicy, 'never'> | ''
  tags: string
  /** One `PATH[:TARGET[:rw]]` per line. */
  mounts: string
  /** One `EXPERIMENT[/PATH]:TARGET` per line. */
  inputs: string
  /** One `NAME[@VERSION|@ALIAS][:TARGET]` per line. */
  models: string
  /** One name or ID of an experiment per line. */
  after: string
  syncInterval: string
  resume: string
  rerun: string
  /** One `NAME:TARGET[:ro]` per line. */
  volumes: string
  /** One `NAME[@VERSION][:TARGET]` per line. */
  datasets: string
  /** One name per line. */
  storages: string
  /** The lines of `secretLines`. */
  secrets: string
  /** One `URL` or `URL -> TARGET` per line. */
  downloads: string
  nodes: string
  replicas: string
  array: string
  cluster: string
  team: string
  queue: string
  priority: string
  retries: string
  /** Spec fields that only the YAML can set. They are preserved when the form changes. */
  beside: {
    readonly resources?: Readonly<Record<string, string>>
    readonly gpu?: Readonly<Record<string, string>>
    readonly retries?: Readonly<Record<string, number>>
  }
  env: { name: string; value: string }[]
  /** A URL to fetch, or the earlier upload of a clone or the demo. */
  code: ExperimentSpec['code'] | null
  /** Custom roles, which the form cannot edit. They are passed through unchanged. */
  roles: ExperimentInput['roles'] | null
}

export const emptyForm = (): FormValues => ({
  name: '',
  type: 'script',
  query: '',
  project: '',
  tensorboard: '',
  calls: '',
  environment: '',
  image: '',
  command: '',
  entrypoint: '',
  workdir: '',
  cpu: '',
  memory: '',
  gpus: '',
  gpuModel: '',
  gpuMemory: '',
  timeout: '',
  restart: '',
  tags: '',
  mounts: '',
  inputs: '',
  models: '',
  after: '',
  syncInterval: '',
  resume: '',
  rerun: '',
  volumes: '',
  datasets: '',
  storages: '',
  secrets: '',
  downloads: '',
  nodes: '',
  replicas: '1',
  array: '',
  cluster: '',
  team: '',
  queue: '',
  priority: '',
  retries: '',
  beside: {},
  env: [],
  code: null,
  roles: null,
  ...fromKernel(),
})

const numeric = (text: string): string | number =>
  /^-?\d+(\.\d+)?$/.test(text.trim()) ? Number(text) : text.trim()

/** Drops empty fields, so that the cluster's defaults apply. */
const given = <T>(values: Readonly<Record<string, T>>) =>
  Object.fromEntries(Object.entries(values).filter(([, value]) => value !== ''))

function resourcesOf({ cpu, memory, gpus, gpuModel, gpuMemory, beside }: FormValues) {
  const count = numeric(gpus)
  const which = given({ model: gpuModel.trim(), memory: gpuMemory.trim(), ...beside.gpu })
  // GPU requirements are omitted if no GPU is requested.
  const gpu = count === 0 || !Object.keys(which).length ? count : given({ count, ...which })
  return given({ cpu: numeric(cpu), memory: memory.trim(), gpu, ...beside.resources })
}

/** Returns the scheduling fields that are set. */
function schedulingOf({
  timeout,
  cluster,
  team,
  queue,
  priority,
  retries,
  restart,
  array,
  beside,
}: FormValues): Partial<ExperimentInput> {
  const limit = numeric(retries)
  return given({
    timeout: timeout.trim(),
    cluster,
    team,
    queue: queue.trim(),
    priority: priority.trim(),
    retries: beside.retries && limit !== '' ? { limit, ...beside.retries } : limit,
    restart,
    array: array.trim(),
  })
}

function commandOf({
  command,
  entrypoint,
  workdir,
  image,
  environment,
}: FormValues): Partial<ExperimentInput> {
  const program = entrypoint.trim()
  const hasDefault = program || image.trim() || environment
  return {
    ...(hasDefault && !command.trim() ? {} : { command }),
    ...(program ? { entrypoint: jsonList(program) ?? program } : {}),
    ...given({ workdir: workdir.trim() }),
  }
}

function jsonList(text: string): string[] | undefined {
  try {
    return text.startsWith('[') ? (JSON.parse(text) as string[]) : undefined
  } catch {
    return undefined
  }
}

/** Whether `replicas` applies. `nodes` replaces it, and Spark has no role "worker". */
export const hasReplicas = ({ type, nodes }: FormValues): boolean => type !== 'spark' && !nodes.trim()

/** Returns the fields that say what the tasks run, and how many there are. */
function tasksOf(values: FormValues): Partial<ExperimentInput> {
  const { type, roles, query } = values
  const env = Object.fromEntries(
    values.env.filter(({ name }) => name !== '').map(({ name, value }) => [name, value]),
  )
  const shared = { resources: resourcesOf(values), ...(Object.keys(env).length ? { env } : {}) }
  if (type === 'sql') return { type, query, ...shared }
  const nodes = roles ? '' : numeric(values.nodes)
  // Without a type, `nodes` means a distributed one.
  const typed = type === 'script' && nodes === '' ? {} : { type }
  if (roles) return { ...typed, roles }
  const replicas = hasReplicas(values) ? numeric(values.replicas) : ''
  return {
    ...typed,
    ...given({ nodes }),
    ...(values.image.trim() ? { environment: { image: values.image.trim() } } : {}),
    ...(values.environment ? { environment: values.environment } : {}),
    ...commandOf(values),
    ...shared,
    ...(replicas === 1 || replicas === '' ? {} : { roles: { worker: { replicas: replicas as number } } }),
  }
}

export function toInput(values: FormValues, upload?: string): ExperimentInput {
  const code = upload ? { upload } : values.code
  const tags = values.tags
    .split(',')
    .map((tag) => tag.trim())
    .filter(Boolean)
  const inputs = values.inputs.match(/\S(.*\S)?/g)
  const volumes = values.volumes.match(/\S(.*\S)?/g)
  const mounts = values.mounts.match(/\S(.*\S)?/g)
  return {
    name: values.name.trim(),
    ...tasksOf(values),
    ...given({ project: values.project.trim(), tensorboard: values.tensorboard }),
    ...(values.calls ? { call_endpoints: true } : {}),
    ...(code ? { code } : {}),
    ...(tags.length ? { tags } : {}),
    ...(mounts ? { mounts } : {}),
    ...given({ inputs: inputs ?? '', sync_interval: values.syncInterval.trim() }),
    ...(volumes ? { volumes } : {}),
    ...given({ after: values.after.match(/[^\s,]+/g) ?? '' }),
    ...given({ resume: values.resume.trim(), rerun: values.rerun }),
    ...given({ models: values.models.match(/\S(.*\S)?/g) ?? '' }),
    ...(values.type !== 'sql' && kernelOf(values)),
    ...dataOf(values),
    ...schedulingOf(values),
  }
}

/** Converts a spec to form values. Returns undefined if the spec is invalid. */
export function fromInput(input: unknown): FormValues | undefined {
  const parsed = parseSpec(input)
  if (!('spec' in parsed)) return undefined
  // A valid spec is an object; how its author wrote the duration is easier to read than seconds.
  const { timeout, sync_interval, array, roles, nodes } = input as ExperimentInput
  const { spec } = parsed
  // Roles that only `nodes` or the type implies are not written in the YAML, so the form can edit their fields.
  const isImplied = !['roles', 'experiment', ...topLevelRoles].some((key) => key in (input as object))
  const worker = { ...Object.values(spec.roles)[0]!, replicas: 1 }
  return {
    ...fromSpec(isImplied ? { ...spec, roles: { worker } } : spec),
    nodes: String(nodes ?? ''),
    // A number, even 0, would override a job script.
    ...(!worker.resources.gpu && !hasGpuCount(input, 'worker') && { gpus: '' }),
    ...(typeof timeout === 'string' ? { timeout } : {}),
    ...(typeof sync_interval === 'string' ? { syncInterval: sync_interval } : {}),
    ...(typeof array === 'string' ? { array } : {}),
    ...(roles && !isCount(roles) ? { roles } : {}),
  }
}

/** Where the form shows each part of a spec. */
const shownIn: Readonly<Record<string, readonly (keyof FormValues)[]>> = {
  name: ['name'],
  type: ['type'],
  query: ['query'],
  nodes: ['nodes'],
  datasets: ['datasets'],
  storages: ['storages'],
  secrets: ['secrets'],
  localize_artifacts: ['downloads'],
  project: ['project'],
  tensorboard: ['tensorboard'],
  call_endpoints: ['calls'],
  environment: ['environment', 'image'],
  image: ['image'],
  command: ['command'],
  entrypoint: ['entrypoint'],
  workdir: ['workdir'],
  resources: ['cpu', 'memory', 'gpus', 'gpuModel', 'gpuMemory', 'beside'],
  timeout: ['timeout'],
  restart: ['restart'],
  tags: ['tags'],
  mounts: ['mounts'],
  inputs: ['inputs'],
  models: ['models'],
  after: ['after'],
  sync_interval: ['syncInterval'],
  resume: ['resume'],
  rerun: ['rerun'],
  volumes: ['volumes'],
  env: ['env'],
  code: ['code'],
  kernel: ['install', 'kernelFile', 'extras', 'groups', 'apt', 'python', 'asOf', 'packages', 'otherKernel'],
  array: ['array'],
  cluster: ['cluster'],
  team: ['team'],
  queue: ['queue'],
  priority: ['priority'],
  retries: ['retries'],
  roles: ['replicas', 'roles'],
}

/** Returns whether a spec has parts that only its YAML shows. */
export const needsYaml = (input: object, { roles, beside, otherKernel, code }: FormValues): boolean =>
  !!(roles ?? code?.secret) ||
  Object.keys({ ...beside, ...otherKernel }).length > 0 ||
  Object.keys(input).some((part) => !Object.hasOwn(shownIn, part))

/** Converts an invalid spec to form values: valid parts are parsed, and invalid scalars are shown as typed. */
export function fromPartial(input: unknown): FormValues {
  const values = emptyForm()
  for (const [part, value] of Object.entries(input ?? {})) {
    const good = fromInput({ name: 'x', command: 'true', [part]: value as unknown })
    const shown = shownIn[part] ?? []
    if (good) for (const field of shown) Object.assign(values, { [field]: good[field] })
    else if (part === 'code') values.code = codeAsTyped(value)
    else if (typeof value !== 'object' && shown.length === 1)
      Object.assign(values, { [shown[0]!]: String(value) })
    else if (part === 'resources') Object.assign(values, wrongResources(value as object | null))
  }
  const { type, nodes, command } = { ...(input as ExperimentInput) }
  if (nodes !== undefined && !type) values.type = inferType(command)
  return values
}

function wrongResources(value: object | null): Partial<FormValues> {
  const { cpu, memory, gpu } = { ...value } as Partial<Record<'cpu' | 'memory' | 'gpu', unknown>>
  const which =
    typeof gpu === 'object' ? (gpu as Partial<Record<'count' | 'model' | 'memory', unknown>>) : null
  const texts = {
    cpu,
    memory,
    gpus: which ? which.count : gpu,
    gpuModel: which?.model,
    gpuMemory: which?.memory,
  }
  return Object.fromEntries(
    Object.entries(texts).flatMap(([field, text]) =>
      typeof text === 'string' || typeof text === 'number' ? [[field, String(text)]] : [],
    ),
  )
}

/** Returns whether the roles specify only the number of workers. */
const isCount = (roles: NonNullable<ExperimentInput['roles']>) =>
  Object.entries(roles).every(
    ([name, role]) => name === 'worker' && Object.keys(role).every((key) => key === 'replicas'),
  )

export function fromSpec(spec: ExperimentSpec): FormValues {
  const all = Object.entries(spec.roles)
  const [only] = all
  const common: FormValues = {
    ...emptyForm(),
    name: spec.name,
    type: spec.type as FormValues['type'],
    query: spec.query ?? '',
    project: spec.project ?? '',
    tensorboard: spec.tensorboard ?? '',
    calls: spec.call_endpoints ? 'yes' : '',
    timeout: spec.timeout_seconds === undefined ? '' : secondsText(spec.timeout_seconds),
    restart: !spec.restart || spec.restart === 'never' ? '' : spec.restart,
    tags: spec.tags.join(', '),
    mounts: (spec.mounts ?? []).map(formatMount).join('\n'),
    inputs: (spec.inputs ?? []).map(formatInput).join('\n'),
    models: (spec.models ?? []).map(formatModelMount).join('\n'),
    after: (spec.after ?? []).join('\n'),
    syncInterval: spec.sync_interval_seconds ? secondsText(spec.sync_interval_seconds) : '',
    volumes: (spec.volumes ?? []).map(formatVolumeMount).join('\n'),
    code: spec.code ?? null,
    resume: spec.resume ?? '',
    rerun: spec.rerun ?? '',
    ...fromKernel(spec.kernel),
    ...fromData(spec),
    ...fromScheduling(spec),
  }
  if (all.length !== 1 || !only || only[0] !== 'worker')
    return { ...common, roles: specToInput(spec).roles ?? null }
  const role = only[1]
  return {
    ...common,
    environment: role.image ? '' : (role.environment ?? ''),
    image: spec.type === 'sql' ? '' : (role.image ?? ''),
    command: commandText(role.command),
    entrypoint: role.entrypoint ? JSON.stringify(role.entrypoint) : '',
    workdir: role.workdir ?? '',
    cpu: role.defaulted?.includes('cpu') ? '' : String(role.resources.cpu),
    memory: role.defaulted?.includes('memory') ? '' : bytesText(role.resources.memory),
    gpus: String(role.resources.gpu),
    gpuModel: role.gpu?.model ?? '',
    gpuMemory: role.gpu?.memory ? bytesText(role.gpu.memory) : '',
    beside: { ...common.beside, ...besideResources(role) },
    replicas: String(role.replicas),
    env: Object.entries(role.env).map(([name, value]) => ({ name, value })),
  }
}

function fromScheduling({
  cluster,
  team,
  queue,
  priority,
  retries,
  array,
}: ExperimentSpec): Partial<FormValues> {
  const indices = array && arrayText(array)
  const { limit, ...pauses } = retries ?? { limit: '' }
  const isUsual = JSON.stringify(pauses) === JSON.stringify(defaultBackoff)
  return {
    cluster: cluster ?? '',
    team: team ?? '',
    queue: queue ?? '',
    priority: priority ?? '',
    retries: String(limit),
    // An index list that is too long for the text field appears only in the YAML.
    array: typeof indices === 'string' ? indices : '',
    ...(retries && !isUsual ? { beside: { retries: pauses } } : {}),
  }
}

function besideResources({ resources: { disk }, gpu }: RoleSpec): FormValues['beside'] {
  const { mig, share } = gpu ?? {}
  return {
    ...(disk ? { resources: { disk: bytesText(disk) } } : {}),
    ...(mig ? { gpu: { mig } } : {}),
    ...(share ? { gpu: { share: bytesText(share) } } : {}),
  }
}
