// Converts between Apache Submarine's ExperimentSpec and ours. The services validate the values.
import { z } from 'zod'
import { Scalar } from '../../../contract/flows/placeholders.ts'
import { resourceOf, resourceParts } from '../../../contract/grammar/resources.ts'
import type { RoleSpec } from '../../../contract/index.ts'
import { pickFields } from '../../../contract/flows/document.ts'
import { packagesOf, RunKernel } from '../../../contract/kernels/kernel.ts'
import { present } from '../../api/present.ts'
import { invalid } from '../mlflow/errors.ts'
import { Integer, optional, Text, Texts } from './route.ts'

const Values = optional(z.record(z.string(), Scalar))
const unsupported = (advice: string) => z.never(`is not supported; ${advice}`)

export const EnvironmentSpec = z.object({
  name: Text,
  description: Text,
  image: Text,
  dockerImage: Text,
  kernelSpec: optional(
    z.object({
      name: Text,
      channels: Texts,
      condaDependencies: Texts,
      pipDependencies: Texts,
      // These fields of a run's kernel are our additions.
      file: optional(RunKernel.shape.file),
      extras: Texts,
      groups: Texts,
      with: Texts,
      python: Text,
      asOf: Text,
    }),
  ),
})
type EnvironmentSpec = z.output<typeof EnvironmentSpec>

export const PodSpec = z.object({
  envVars: Values,
  resources: optional(z.string().max(1000)),
  resourceMap: Values,
  cpu: optional(Scalar),
  memory: optional(Scalar),
  gpu: optional(Scalar),
})

export const ExperimentSpec = z.object({
  meta: z.object({
    name: z.string(),
    cmd: Text,
    envVars: Values,
    tags: Texts,
    framework: optional(
      z
        .string()
        .toLowerCase()
        .pipe(z.enum(['tensorflow', 'pytorch', 'xgboost'])),
    ),
  }),
  environment: optional(EnvironmentSpec),
  spec: z.record(z.string().max(20), PodSpec.extend({ replicas: optional(Integer), image: Text, cmd: Text })),
  code: optional(
    z.object({
      syncMode: optional(z.literal('git', 'must be git; for archives, use `submarine run --archive`')),
      git: z.object({
        url: Text,
        branch: Text,
        password: optional(unsupported('store it in a secret for this URL')),
      }),
    }),
  ),
  experimentHandlerSpec: optional(z.record(z.string(), unsupported('use `submarine run --localize`'))),
})

export function toKernel({ kernelSpec = {} }: EnvironmentSpec) {
  const { name, channels, condaDependencies: dependencies, pipDependencies: pip, ...choices } = kernelSpec
  // To us, a kernel with only a name is one that the image must already have.
  if (dependencies?.length || pip?.length) return { name, channels, dependencies, pip, ...choices }
  return Object.keys(choices).length ? choices : undefined
}

export function kernelView(kernel: RunKernel | undefined) {
  if (!kernel) return null
  const { channels, conda, pip } = packagesOf(kernel)
  return {
    name: kernel.name ?? null,
    channels,
    condaDependencies: conda,
    pipDependencies: pip,
    ...pickFields(kernel, ['file', 'extras', 'groups', 'with', 'python', 'asOf']),
  }
}

/** Returns the fields `environment` and `kernel`. An image takes precedence over a name. */
export function toEnvironment(spec: EnvironmentSpec = {}) {
  const image = spec.image ?? spec.dockerImage
  return { environment: image ? { image } : spec.name, kernel: toKernel(spec) }
}

export function toResources({
  resources,
  resourceMap = {},
  cpu,
  memory,
  gpu,
}: z.output<typeof PodSpec>): Record<string, Scalar> {
  const read = resources ? resourceParts(resources) : { parts: [] }
  if ('errors' in read)
    throw invalid('Invalid resources.', 'Write them like cpu=4,memory=2048M,nvidia.com/gpu=1.')
  const all = [...Object.entries({ ...resourceMap, ...present({ cpu, memory, gpu }) }), ...read.parts]
  return Object.fromEntries(
    all.map(([key, value]) => [key.startsWith('gpu.') ? key : (resourceOf(key) ?? key), value]),
  )
}

/** Replaces the image's ENTRYPOINT, as `cmd` does in Apache Submarine, and provides what its training code expects. */
function entrypointFor(hasCode: boolean): string[] {
  const script = [
    'export JOB_ID="$SUBMARINE_EXPERIMENT_ID" SUBMARINE_TENSORBOARD_LOG_DIR="$SUBMARINE_OUTPUT/logs"',
    ...(hasCode
      ? ['export CODE_PATH="${PWD%/*}"', '[ -e ../current ] || ln -s "./${PWD##*/}" ../current']
      : []),
    'exec "$@"',
  ]
  return ['/bin/sh', '-c', script.join('; '), 'task']
}

export function toExperiment({ meta, environment, spec, code }: z.output<typeof ExperimentSpec>) {
  const { url, branch } = code?.git ?? {}
  const toRole = (task: (typeof spec)[string]) => ({
    replicas: task.replicas ?? 1,
    resources: toResources(task),
    environment: task.image && { image: task.image },
    entrypoint: (task.cmd ?? meta.cmd) && entrypointFor(!!url),
    command: task.cmd,
    env: task.envVars,
  })
  return {
    name: meta.name,
    tags: meta.tags,
    command: meta.cmd,
    env: meta.envVars,
    // XGBoost has the same roles and rendezvous variables as PyTorch.
    type: meta.framework && (meta.framework === 'tensorflow' ? 'distributed-tf' : 'distributed-pytorch'),
    ...toEnvironment(environment),
    code: url && { sync_mode: 'git', url, ref: branch },
    roles: Object.fromEntries(Object.entries(spec).map(([name, task]) => [name.toLowerCase(), toRole(task)])),
  }
}

export const roleName = (role: string): string => role.replace(/^./, (first) => first.toUpperCase())

const quoted = (word: string) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)

/** Returns a stored role in the form that `toExperiment` produces. */
export function roleInput({
  replicas,
  environment,
  image,
  command,
  env,
  resources: { cpu, memory, gpu },
}: RoleSpec) {
  const isScript = command.length === 3 && command[0] === '/bin/sh' && command[1] === '-c'
  return {
    replicas,
    env,
    environment: environment ?? (image && { image }),
    command: isScript ? command[2] : command.map(quoted).join(' '),
    resources: { cpu, memory: `${Math.ceil(memory / 2 ** 20)}Mi`, ...(gpu > 0 && { gpu }) },
  }
}

/** A template can hold any document, so a field of another form is left out. */
const ifValid = <T extends z.ZodType>(schema: T) => schema.optional().catch(undefined)
const Role = z.object({
  replicas: ifValid(z.int()),
  environment: ifValid(
    z.union([z.string().transform((name) => ({ name, image: null })), z.object({ image: z.string() })]),
  ),
  command: ifValid(Text),
  env: ifValid(Values),
  resources: ifValid(Values),
})
const Viewable = Role.extend({
  name: ifValid(Text),
  type: ifValid(Text),
  tags: ifValid(Texts),
  kernel: ifValid(RunKernel),
  code: ifValid(z.object({ sync_mode: z.literal('git'), url: Text, ref: Text })),
  roles: ifValid(z.record(z.string(), Role)),
})

export function podView({ env = {}, resources = {} }: Pick<z.output<typeof Role>, 'env' | 'resources'>) {
  const pairs = Object.entries(resources).map(
    ([key, value]) => [key === 'gpu' ? 'nvidia.com/gpu' : key, String(value)] as const,
  )
  return {
    envVars: env,
    resources: pairs.map((pair) => pair.join('=')).join(','),
    resourceMap: Object.fromEntries(pairs),
  }
}

/** The reverse of `toExperiment`. */
export function specView(document: object, experimentId: string | null = null) {
  const { name = null, type, tags = [], kernel, code, roles, ...common } = Viewable.parse(document)
  const framework =
    type === 'distributed-tf' ? 'TensorFlow' : type === 'distributed-pytorch' ? 'PyTorch' : null
  const taskView = (role: z.output<typeof Role>) => ({
    replicas: role.replicas ?? 1,
    image: role.environment?.image ?? null,
    cmd: role.command ?? null,
    ...podView(role),
  })
  const tasks = Object.entries(roles ?? { worker: { resources: common.resources } })
  return {
    meta: {
      experimentId,
      name,
      namespace: 'default',
      framework,
      cmd: common.command ?? null,
      envVars: common.env ?? {},
      tags,
    },
    environment: { name: null, image: null, ...common.environment, kernelSpec: kernelView(kernel) },
    spec: Object.fromEntries(tasks.map(([role, task]) => [roleName(role), taskView(task)])),
    code: code ? { syncMode: 'git', git: { url: code.url, branch: code.ref ?? null } } : null,
  }
}
