import { hash } from 'node:crypto'
import type { Resources, RoleSpec, WorkloadSpec } from '../../../contract/index.ts'
import { asOfTime } from '../../../contract/kernels/as-of.ts'
import { lastCuda12, oldestCuda } from '../../../contract/kernels/gpu-limits.ts'
import { type Kernel, type KernelUse, packagesOf, toolsPath } from '../../../contract/kernels/kernel.ts'
import type { Project } from '../../../contract/kernels/project.ts'
import { present } from '../../api/present.ts'
import { environmentSettingsOf } from '../../state/images/kernels.ts'
import { resourceOf } from '../../state/core/references.ts'
import { occupantsOf, usageOf } from '../../state/scheduling/allocations.ts'
import { freeOf, nothing } from '../../state/scheduling/capacity.ts'
import { meets } from '../../state/scheduling/constraints.ts'
import { remainingQuota } from '../../state/quotas/quota.ts'
import { mayUse } from '../../state/storage/storages.ts'
import type { NodeRow, State } from '../../state/state.ts'
import { userActorOf } from '../../state/users/user-ids.ts'
import { defaultQueue, queueOf } from '../../state/workloads/queries.ts'
import { indexOption, type ProjectInputs } from './project-inputs.ts'

/** Each `gpu` names a GPU that needs the limit. It is only for the build's note, and not part of its key. */
export interface GpuLimits {
  readonly torch?: { readonly constraints: readonly string[]; readonly gpu: string } | undefined
  /** Conda packages must be those for CUDA 12. */
  readonly conda?: { readonly gpu: string } | undefined
}

/** One kernel of a task. */
export interface Layer {
  readonly name: string
  /** The job after which the build is named. Only a build that is private to the job's owner has one. */
  readonly job?: string
  readonly kernel: Kernel
  readonly owner: string
  /** Names the user who wrote the definition, who may be another than the owner. */
  readonly author?: string
  /** The project to install, and its code. `kernel` then has only the content of a conda file. */
  readonly project?: {
    readonly plan: Project
    readonly inputs: ProjectInputs
    readonly with: readonly string[]
    readonly code: WorkloadSpec['code']
  }
  /** Variables for compilers and installers. */
  readonly variables?: Readonly<Record<string, string>>
  /** The environment whose users share the build. */
  readonly environment?: string | undefined
  /** An uploaded tree to install from, instead of the network. */
  readonly packages?: string | undefined
  /** The kernel below was installed from a pack. */
  readonly isOnPack?: boolean
  readonly cuda?: string | undefined
  /** Whether the owner wrote the kernel, and their own index credentials may be used. */
  readonly isPersonal?: boolean
  /** The kernel must work in every image with this version of glibc or a newer one. */
  readonly glibc?: string | undefined
  /** The kernel is left empty if the image has no Python. */
  readonly needsPython?: boolean
  /** How often it was built again because the mirror got more packages of its date. */
  readonly generation?: number
  readonly limits?: GpuLimits
  /** The exact packages that an earlier job got for this definition. */
  readonly lock?:
    { readonly conda: string[]; readonly pip: string[]; readonly python: string | undefined } | undefined
}

/** A kernel's build target: a role with its image and architecture, on top of the kernels in `below`. */
export interface Base {
  readonly role: RoleSpec
  readonly below: readonly KernelUse[]
  readonly nodes: readonly NodeRow[]
  readonly queue: string | undefined
  readonly constraints: WorkloadSpec['constraints']
}

const GiB = 1024 ** 3
const buildSeconds = 2 * 3600

/** Package sources are not part of the key, so that a new mirror does not discard every kernel. */
export function buildKey(layer: Layer, base: Base): string {
  const { torch, conda } = layer.limits ?? {}
  // The limits are not in the key of the dependencies, so that a project without PyTorch keeps its versions.
  const dependencies = dependenciesKey(layer, base)
  const key =
    (torch ?? conda)
      ? hash('sha256', JSON.stringify([dependencies, torch?.constraints, !!conda]))
      : dependencies
  return layer.project ? hash('sha256', key + layer.project.inputs.sources) : key
}

function dependenciesKey(layer: Layer, { role, below }: Base): string {
  const { name, kernel, owner, environment, packages, cuda, project, generation, variables = {} } = layer
  // The image runs the build, so its author decides what even a portable kernel contains.
  const image = role.image_build ?? role.image_digest ?? role.image
  const parts = [owner, environment, name, packagesOf(kernel), packages, cuda, image, role.image_arch, below]
  const own = project
    ? [instructionsOf(layer), project.inputs.dependencies, project.inputs.origins, layer.author]
    : []
  const settings = Object.entries({
    ...variables,
    ...versionVariables(layer),
    ...(generation && { generation }),
    ...(layer.lock && { lock: layer.lock }),
  })
  return hash('sha256', JSON.stringify([...parts, ...own, ...settings]))
}

/** The files of a pack were chosen for the date when it was created. */
const versionVariables = ({ kernel: { python, asOf }, packages }: Layer) =>
  present({ KERNEL_PYTHON: python, KERNEL_AS_OF: asOf && !packages ? asOfTime(asOf) : undefined })

/** Whether a conda package asks for another Python than `kernel.python`, which replaces it. A lock's exact pin stays. */
function isOtherPython(line: string, { python }: Kernel): boolean {
  const request = /^(?:.*::)?c?python(?:_abi)?(?![\w.-])[ =]*([\d.]*)/.exec(line)?.[1]
  return !!python && request !== undefined && !`${request}.`.startsWith(`${python}.`)
}

/** Returns the `project` of container/builds/kernel_build/build_plan.py. */
function instructionsOf({ kernel, project }: Layer): object {
  if (!project) return { indexes: packagesOf(kernel).pip.filter((line) => indexOption.test(line)) }
  const { pinnedToIndex } = project.inputs
  // The spec is replicated. The tools read any password from the project's own files.
  const indexes = project.inputs.indexes.map((line) => line.replace(/:\/\/[^/\s]*@/, '://'))
  const omitted = { notes: undefined, kernel: undefined, satisfied: undefined }
  return { ...project.plan, ...omitted, with: project.with, indexes, pinnedToIndex }
}

function projectVariables(layer: Layer, base: Base): Record<string, string | undefined> {
  const { files = [], args = [], python, editable } = layer.project?.plan ?? {}
  const sources = hash(
    'sha256',
    JSON.stringify([
      layer.project?.inputs.sources,
      base.role.image_build,
      base.below,
      layer.kernel.dependencies,
    ]),
  )
  return {
    KERNEL_PROJECT: JSON.stringify({
      ...instructionsOf(layer),
      uvOptions: layer.project?.plan.satisfied,
      isOnPack: layer.isOnPack,
      dependencies: dependenciesKey(layer, base),
      sources,
    }),
    KERNEL_FILE: files[0],
    KERNEL_PYTHON: python,
    KERNEL_PYTHON_FILE: layer.kernel.python ? undefined : files.at(-1),
    ...versionVariables(layer),
    KERNEL_INSTALLS: args.length || editable || layer.project?.with.length ? '1' : undefined,
  }
}

/** A lock has only the minor version of Python, so a request for a patch version stays. */
function lockVariables({ lock, kernel, project }: Layer): Record<string, string> {
  if (!lock) return {}
  const isRequested = (kernel.python ?? project?.plan.python)?.startsWith(`${lock.python}.`)
  return {
    KERNEL_LOCK: JSON.stringify(lock.pip),
    ...(lock.python && !isRequested && { KERNEL_PYTHON: lock.python }),
  }
}

/** Returns the workload that runs container/builds/build-kernel.sh. */
export function buildSpec(state: State, layer: Layer, base: Base): WorkloadSpec {
  const { role, below, queue: requestedQueue, constraints: placement = [] } = base
  const queue = queueOf(
    state,
    queueOf(state, defaultQueue).open ? defaultQueue : (requestedQueue ?? defaultQueue),
  )
  const { channels, conda, pip, constraints } = packagesOf(layer.kernel)
  const { env: sources, ...access } = sourcesOf(state, layer)
  const env = present({
    ...layer.variables,
    ...sources,
    ...projectVariables(layer, base),
    ...lockVariables(layer),
    KERNEL_CHANNELS: channels.join('\n'),
    KERNEL_CONDA: conda
      .map((line) => (isOtherPython(line, layer.kernel) ? 'python' : line))
      .concat(layer.lock?.conda ?? [])
      .join('\n'),
    KERNEL_PIP: pip.join('\n'),
    KERNEL_CONSTRAINTS: constraints.join('\n'),
    KERNEL_NEEDS_PYTHON: layer.needsPython ? '1' : undefined,
    KERNEL_TORCH_LIMITS: layer.limits?.torch?.constraints.join('\n'),
    KERNEL_TORCH_GPU: layer.limits?.torch?.gpu,
    KERNEL_CONDA_GPU: layer.limits?.conda?.gpu,
    // A build has no GPU, so the solver would choose packages for CPUs.
    CONDA_OVERRIDE_CUDA: layer.cuda ?? (layer.limits?.conda ? lastCuda12 : clusterCuda(state)),
    CONDA_OVERRIDE_GLIBC: layer.packages ? undefined : layer.glibc,
  })
  const { image, image_digest, image_arch, image_build } = role
  const build = {
    ...present({ image, image_digest, image_arch, image_build }),
    ...(below.length ? { kernels: [...below] } : {}),
    replicas: 1,
    resources: resourcesOf(state, layer.owner, {
      ...base,
      constraints: [...placement, ...queue.constraints],
    }),
    entrypoint: [],
    workdir: '/code',
    command: ['/bin/sh', `${toolsPath}/build-kernel.sh`, layer.name],
    env,
  }
  return {
    ...access,
    ...(layer.project?.code && { code: layer.project.code }),
    name: layer.job || layer.name,
    type: 'script',
    tags: [],
    queue: queue.name,
    // The image may exist only on the run's nodes. A shared build must not wait for the nodes that one user chose.
    constraints: layer.environment ? [] : placement.filter(({ attribute }) => !attribute.startsWith('gpu.')),
    timeout_seconds: Math.min(buildSeconds, queue.max_runtime_seconds ?? Infinity),
    loss_policy: { kind: 'replace-now' },
    roles: { build },
  }
}

/**
 * A build gets the memory that its run asks for, so that a user can give it more. Compilers get further CPUs, each with
 * 4 GiB, but only about half of those that are free, so that neither the build nor other jobs wait.
 */
function resourcesOf(
  state: State,
  owner: string,
  { role, nodes, constraints = [] }: Base,
): RoleSpec['resources'] {
  const byMemory = (a: Resources, b: Resources) => b.memory - a.memory
  const [largest] = nodes.flatMap(({ allocatable }) => allocatable ?? []).sort(byMemory)
  const [free = nothing] = nodes
    .filter((node) => !node.unreachable_since && !node.cordon && !node.unhealthy)
    .filter((node) => constraints.every((one) => meets(node, one)))
    .map((node) => freeOf(node, occupantsOf(state, node.id)).resources)
    .sort(byMemory)
  const quota = remainingQuota(state, { owner, quota_team: null }, (subject) => usageOf(state, subject))
  const spare = Math.min(
    Math.max(4, role.resources.cpu),
    16,
    free.cpu,
    Math.max(2, Math.floor(free.cpu / 2)),
    quota.cpu / 1000,
  )
  const cpu = Math.max(spare, Math.min(1, largest?.cpu ?? 1))
  const asked = role.defaulted?.includes('memory') ? 0 : Math.min(role.resources.memory, 16 * GiB)
  const memory = Math.max(
    2 * GiB,
    asked,
    Math.min(Math.ceil(cpu) * 4 * GiB, Math.floor(free.memory / 2), quota.memory),
  )
  return { cpu, memory: Math.min(memory, largest?.memory ?? Infinity), gpu: 0, disk: 0 }
}

/** Returns the newest CUDA version that all drivers of the cluster support. */
export const clusterCuda = ({ nodes }: State): string | undefined =>
  oldestCuda([...nodes.values()].flatMap(({ inventory }) => inventory?.gpus ?? []))

type Sources = Pick<WorkloadSpec, 'code' | 'mounts' | 'secrets'> & { env: Record<string, string | undefined> }

function sourcesOf(state: State, layer: Layer): Sources {
  if (layer.packages) return { code: { upload: layer.packages }, env: { KERNEL_PACK: '/code' } }
  const { conda_mirror, pip_index, proxy, credentials } = environmentSettingsOf(state)
  const mounts: NonNullable<Sources['mounts']> = []
  const locate = (path: string | undefined, target: string) =>
    path?.startsWith('/') && mounts.push({ path, target, read_only: true }) ? `file://${target}` : path
  // The mirror could have a public package with the name of a private one.
  const hasOwnIndex = !(layer.variables?.['PIP_INDEX_URL'] ?? '//pypi.org/').includes('//pypi.org/')
  const env = {
    KERNEL_MIRROR: locate(conda_mirror, '/mirror/conda'),
    KERNEL_INDEX: hasOwnIndex ? undefined : locate(pip_index, '/mirror/wheels'),
    http_proxy: proxy,
    https_proxy: proxy,
  }
  const owner = userActorOf(state, layer.owner)
  const name = [layer.isPersonal ? `${layer.owner}/index-credentials` : '', credentials ?? ''].find((id) => {
    const secret = resourceOf(state, 'secret', id)
    return secret && owner && mayUse(owner, secret)
  })
  return { env, ...(mounts.length ? { mounts } : {}), ...(name && { secrets: [{ name, file: 'netrc' }] }) }
}
