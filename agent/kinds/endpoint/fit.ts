import { formatBytes, ProblemError, type RoleSpec } from '../../../contract/index.ts'
import { resourceOf } from '../../../contract/grammar/resources.ts'
import type { Deployment } from '../../../contract/kinds/endpoint.ts'
import type { ServingRuntime } from '../../../contract/serving/runtimes.ts'
import type { ResolvedModel } from '../../state/models.ts'
import type { State } from '../../state/state.ts'

/** What the driver's context and the buffers take on each GPU, and the driver's libraries on the host, in bytes. */
const gpuOverhead = 1024 ** 3
const step = 64 * 1024 ** 2
const roundedUp = (bytes: number) => Math.max(1, Math.ceil(bytes / step)) * step

interface Need {
  readonly kind: 'memory' | 'GPU memory'
  /** The option that sets it. */
  readonly option: string
  readonly given: number | undefined
  /** The bytes of the model that must fit. */
  readonly weights: number
  readonly estimate: number
  readonly available: readonly { readonly name: string; readonly bytes: number }[]
}

/**
 * Returns the role with the memory and GPU memory that the model is estimated to need, unless the deployment sets them.
 * Throws ProblemError `never_fits` if an estimate fits no node, and `invalid_spec` if a set value is below the weights.
 * `local` is undefined for a compute cluster, whose nodes are unknown.
 */
export function sizedFor(
  local: Pick<State, 'nodes'> | undefined,
  role: RoleSpec,
  { resources }: Deployment,
  runtime: ServingRuntime,
  model: ResolvedModel,
): RoleSpec {
  const rows = [...(local?.nodes.values() ?? [])]
  const gpus = role.resources.gpu
  const loaded = model.bytes * runtime.memory_factor
  const keys = typeof resources === 'string' ? resources.split(/[,=]/) : Object.keys(resources ?? {})
  const devices = rows.flatMap(({ name, inventory }) =>
    (inventory?.gpus ?? []).map((gpu) => ({ name: `${gpu.model} on ${name}`, bytes: gpu.memory ?? 0 })),
  )
  const given = role.gpu?.share ?? role.gpu?.memory
  // A MIG profile has a fixed size, and a GPU that uses the host's memory reports none.
  const isSized = !!local && gpus > 0 && !role.gpu?.mig && devices.every(({ bytes }) => bytes > 0)
  const perGpu =
    isSized &&
    settle(runtime, model, {
      kind: 'GPU memory',
      option: '--gpu-memory',
      given,
      weights: model.bytes / gpus,
      estimate: roundedUp(loaded / gpus + gpuOverhead),
      available: devices,
    })
  const memory = settle(runtime, model, {
    kind: 'memory',
    option: '--memory',
    given: keys.some((key) => resourceOf(key.trim()) === 'memory') ? role.resources.memory : undefined,
    weights: gpus ? 0 : model.bytes,
    estimate: roundedUp(loaded + runtime.memory_overhead + gpus * gpuOverhead),
    available: rows.flatMap(({ name, allocatable }) =>
      allocatable ? [{ name, bytes: allocatable.memory }] : [],
    ),
  })
  const gpu = perGpu && given === undefined ? { gpu: { ...role.gpu, memory: perGpu } } : {}
  return { ...role, resources: { ...role.resources, memory }, ...gpu }
}

function settle(runtime: ServingRuntime, model: ResolvedModel, need: Need): number {
  const { kind, option, given, weights, estimate } = need
  const isGpu = kind === 'GPU memory'
  const figures = `Model ${model.id}@${model.version} is ${formatBytes(model.bytes)} and needs about ${formatBytes(estimate)} of ${kind}${isGpu ? ' per GPU' : ''} with runtime ${runtime.name}`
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
