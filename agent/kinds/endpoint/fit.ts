import { formatBytes, ProblemError, type RoleSpec, type WorkloadSpec } from '../../../contract/index.ts'
import { resourceOf } from '../../../contract/grammar/resources.ts'
import type { Deployment } from '../../../contract/kinds/endpoint.ts'
import type { ServingRuntime } from '../../../contract/serving/runtimes.ts'
import type { ModelTask } from '../../../contract/serving/tasks.ts'
import { suitableNodes } from '../../api/workloads/default-resources.ts'
import { subjectsOf } from '../../state/rules/billing.ts'
import { quotaOf } from '../../state/rules/fair-share.ts'
import type { State } from '../../state/state.ts'
import { isLanguageTask } from '../model/inspect/profile.ts'
import { givenContext } from './model-options.ts'
import type { ServedModel } from './served-model.ts'

const GiB = 1024 ** 3
/** The memory of the driver's context and buffers on each GPU, and of its libraries on the host, in bytes. */
const gpuOverhead = GiB
const step = 64 * 1024 ** 2
const roundedUp = (bytes: number) => Math.max(1, Math.ceil(bytes / step)) * step
/** No default context is shorter, unless the model's is. */
const leastContext = 4096
/** The largest KV cache in host memory that is reserved by default. It is also assumed for GPUs of unknown size. */
const defaultCache = { host: 8 * GiB, unknown: 2 * GiB }
/** llama.cpp's buffers for each token of an embedding model, whose batch is as long as its context. */
const batchTokenBytes = 256 * 1024

interface Sizing {
  readonly state: State
  /** Has one role, `server`. The nodes of a compute cluster are unknown. */
  readonly spec: WorkloadSpec
  readonly owner: string
  readonly source: Deployment
  readonly runtime: ServingRuntime
  readonly model: ServedModel
  readonly task: ModelTask | undefined
}

interface Need {
  readonly kind: 'memory' | 'GPU memory'
  /** The option that sets it. */
  readonly option: string
  readonly given: number | undefined
  /** The bytes of the model that must fit. */
  readonly weights: number
  readonly estimate: number
  readonly context?: number | undefined
  readonly available: readonly { readonly name: string; readonly bytes: number }[]
}

/**
 * Returns the context in tokens, and the role with the CPUs, memory and GPU memory that the model is estimated to need,
 * unless the deployment sets them. Throws ProblemError `never_fits` if an estimate fits no node, and `invalid_spec` if a
 * set value is below the weights.
 */
export function sizedFor(sizing: Sizing): { role: RoleSpec; context: number | undefined } {
  const role = sizing.spec.roles['server'] as RoleSpec
  const gpus = role.resources.gpu
  const [host, device] = needsOf(sizing, role)
  const { context, cache } = contextOf(sizing, role, cacheBudget(sizing, role, gpus ? device : host))
  const sized = (need: Need, bytes: number) =>
    settle(sizing, { ...need, estimate: roundedUp(need.estimate + bytes), ...(bytes && { context }) })
  const perGpu = device && sized(device, cache / gpus)
  const memory = sized(host, gpus ? 0 : cache)
  const cpu =
    gpus || !role.defaulted?.includes('cpu') ? role.resources.cpu : defaultCpus(sizing, role, memory)
  const gpu = perGpu && device.given === undefined ? { gpu: { ...role.gpu, memory: perGpu } } : {}
  // vLLM measures the free memory itself, and uses the longest context that fits.
  const shown =
    sizing.runtime.name === 'vllm' && context ? givenContext(role) || sizing.model.profile?.context : context
  return { role: { ...role, resources: { ...role.resources, cpu, memory }, ...gpu }, context: shown }
}

/** Returns the needs without the KV cache: of the host, and of each GPU if their sizes are known. */
function needsOf(
  { state, spec, source: { resources }, runtime, model }: Sizing,
  role: RoleSpec,
): [Need, Need?] {
  const rows = spec.cluster ? [] : [...state.nodes.values()]
  const gpus = role.resources.gpu
  const loaded = model.bytes * runtime.memory_factor
  const keys = typeof resources === 'string' ? resources.split(/[,=]/) : Object.keys(resources ?? {})
  const host: Need = {
    kind: 'memory',
    option: '--memory',
    given: keys.some((key) => resourceOf(key.trim()) === 'memory') ? role.resources.memory : undefined,
    weights: gpus ? 0 : model.bytes,
    estimate: loaded + runtime.memory_overhead + gpus * gpuOverhead,
    available: rows.flatMap(({ name, allocatable }) =>
      allocatable ? [{ name, bytes: allocatable.memory }] : [],
    ),
  }
  const devices = rows.flatMap(({ name, inventory }) =>
    (inventory?.gpus ?? [])
      .filter((gpu) => gpu.model.toLowerCase().includes(role.gpu?.model?.toLowerCase() ?? ''))
      .map((gpu) => ({ name: `${gpu.model} on ${name}`, bytes: gpu.memory ?? 0 })),
  )
  // A MIG profile has a fixed size, and a GPU that uses the host's memory reports none.
  if (spec.cluster || !gpus || role.gpu?.mig || devices.some(({ bytes }) => !bytes)) return [host]
  const device: Need = {
    kind: 'GPU memory',
    option: '--gpu-memory',
    given: role.gpu?.share ?? role.gpu?.memory,
    weights: model.bytes / gpus,
    estimate: loaded / gpus + gpuOverhead,
    available: devices,
  }
  return [host, device]
}

/** Returns the bytes that the KV cache may take. */
function cacheBudget(sizing: Sizing, { resources: { gpu } }: RoleSpec, need: Need | undefined): number {
  if (sizing.runtime.name === 'vllm') return 0
  if (need?.given !== undefined) return (need.given - need.estimate) * Math.max(1, gpu)
  if (!need?.available.length) return defaultCache.unknown
  const sizes = need.available.map(({ bytes }) => bytes)
  // A replica holds its GPUs alone. The smallest that fits decides, so that the context excludes none of them.
  if (gpu) {
    const fitting = sizes.filter((bytes) => bytes * 0.9 > need.estimate)
    return fitting.length ? (Math.min(...fitting) * 0.9 - need.estimate) * gpu : 0
  }
  // During an update, the old and the new replica run side by side.
  return Math.min(
    defaultCache.host,
    Math.min(Math.max(...sizes), quotaFor(sizing, 'memory')) / 2 - need.estimate - step,
  )
}

/** Returns the context, and the size of its KV cache in bytes. */
function contextOf({ runtime, model: { profile }, task }: Sizing, role: RoleSpec, budget: number) {
  const isBatched = runtime.name === 'llama.cpp' && (task === 'embedding' || task === 'reranking')
  if (!profile || !(isLanguageTask(task) || isBatched)) return { context: undefined, cache: 0 }
  const perToken = profile.tokenBytes + (isBatched ? batchTokenBytes : 0)
  const most = profile.context ?? leastContext
  const fitting = Math.floor(budget / Math.max(1, perToken) / 1024) * 1024
  const given = givenContext(role)
  const chosen = Math.min(most, Math.max(leastContext, fitting), isBatched ? 2 * leastContext : Infinity)
  const context = given === undefined ? chosen : given || most
  return { context, cache: context * perToken }
}

const quotaFor = ({ state, spec, owner }: Sizing, kind: 'cpu' | 'memory') =>
  Math.min(
    ...subjectsOf({ owner, team: spec.team ?? null }).map(
      (one) => quotaOf(state, one)?.limits[kind] ?? Infinity,
    ),
  )

/** A neural network gets 4 CPUs, or 8 if it is large, but at most half of a node or of a quota. */
function defaultCpus(sizing: Sizing, role: RoleSpec, memory: number): number {
  const { state, spec, model } = sizing
  if (!model.profile || spec.cluster) return role.resources.cpu
  const sizes = suitableNodes(state, spec, role).map(({ allocatable }) =>
    allocatable && allocatable.memory >= memory ? allocatable.cpu : 0,
  )
  const half = Math.floor(Math.min(Math.max(0, ...sizes), quotaFor(sizing, 'cpu')) / 2)
  return Math.max(role.resources.cpu, Math.min(model.bytes > 2 * GiB ? 8 : 4, half))
}

function settle({ runtime, model }: Sizing, need: Need): number {
  const { kind, option, given, weights, estimate } = need
  const isGpu = kind === 'GPU memory'
  const figures = `Model ${model.title ?? `${model.id}@${model.version}`} is ${formatBytes(model.bytes)} and needs about ${formatBytes(estimate)} of ${kind}${isGpu ? ' per GPU' : ''} with runtime ${runtime.name}${need.context ? ` and a context of ${need.context} tokens` : ''}`
  if (given !== undefined) {
    if (given >= weights || runtime.partial_load) return given
    throw new ProblemError('invalid_spec', `${figures}, but only ${formatBytes(given)} is requested.`, {
      hint: `Request more, or omit ${option} to use the estimate.`,
    })
  }
  const [largest] = need.available.toSorted((a, b) => b.bytes - a.bytes)
  if (!largest || estimate <= largest.bytes) return estimate
  const remedy = isGpu ? 'Split it over more GPUs with --gpu, or use' : 'Use'
  throw new ProblemError(
    'never_fits',
    `${figures}, but the largest ${isGpu ? 'GPU' : 'node'} (${largest.name}) has ${formatBytes(largest.bytes)}.`,
    { hint: `${remedy} a smaller or quantized model. To override the estimate, set ${option}.` },
  )
}
