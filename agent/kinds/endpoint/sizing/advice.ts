// Explains why a model does not fit, and what would hold it.
import { formatBytes, ProblemError } from '../../../../contract/index.ts'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { message, render } from '../../../../contract/messages/cluster.ts'
import { type MemoryUse, memoryText, totalBytes } from '../../../../contract/serving/memory.ts'
import { chooseRuntime } from '../choose-runtime.ts'
import { imageMisfit } from '../image-fit.ts'
import { devicesOf } from './capacity.ts'
import { GiB, type Sizing, usualContext } from './estimator.ts'
import { LlamaEstimator } from './llama.ts'
import { ampleContext, contextNear, estimatorOf, type MemoryPlan } from './plan.ts'
import { needsUnifiedLimit } from './vllm.ts'

/** From this size in bytes, a model is too slow on CPUs for most uses. */
const largeModel = 4e9

/** Says how many whole GPUs of one node would hold a large model. Returns nothing if their sizes are unknown. */
function gpuAdvice(sizing: Sizing): Message[] {
  const { state, source, model, role } = sizing
  const whole = { ...role, resources: { ...role.resources, gpu: 1 }, gpu: { model: role.gpu?.model } }
  const onGpus = { ...sizing, role: whole, runtime: chooseRuntime(state, source, model, 1) }
  const devices = devicesOf(onGpus).filter(({ bytes }) => bytes)
  if (!devices.length || (!role.resources.gpu && model.bytes < largeModel)) return []
  const estimator = estimatorOf(onGpus)
  for (let gpus = 1; devices.some(({ count }) => count >= gpus); gpus++) {
    const needed = totalBytes(estimator.estimate(contextNear(estimator, usualContext), gpus).gpu)
    const device = devices.find(({ count, bytes }) => count >= gpus && bytes >= needed)
    if (device && (estimator.canSplit?.(gpus) ?? true))
      return [message('sizing.gpus', { gpus, model: device.model, bytes: device.bytes })]
  }
  const bytes = Math.max(...devices.map((one) => one.bytes))
  const { gpu } = estimator.estimate(contextNear(estimator, usualContext), 1)
  const gpus = Math.ceil((gpu.weights + gpu.kv_cache) / Math.max(GiB, bytes - gpu.overhead))
  const present = Math.max(...devices.map((one) => (one.bytes === bytes ? one.count : 0)))
  return [message('sizing.too_few_gpus', { gpus: Math.max(gpus, present + 1), bytes })]
}

/** Names the GPUs that the estimate leaves out, because they cannot run the image. */
const excludedGpus = ({ state, spec, role }: Sizing): Message[] =>
  role.gpu_code ? [imageMisfit(state, spec)?.text ?? []].flat() : []

/** Returns what the user should know about a replica that is accepted with `host` as its use of host memory. */
export function notesOf(plan: MemoryPlan, host: MemoryUse): Message[] {
  const { sizing, estimator, context, hostMemory, gpuLimit } = plan
  const notes =
    sizing.role.resources.gpu || !sizing.model.profile
      ? excludedGpus(sizing)
      : gpuAdvice(sizing).map((advice) => message('sizing.on_cpus', { advice }))
  const checkLimit = (option: string, use: MemoryUse, given: number) => {
    const needed = Math.ceil(totalBytes(use))
    if (sizing.model.profile && needed > given)
      notes.push(message('sizing.below_estimate', { option, given, needed }))
  }
  checkLimit('--memory', host, hostMemory.limit)
  checkLimit(gpuOption(sizing), plan.estimate().gpu, gpuLimit)
  if (plan.fitsItself) notes.push(message('sizing.fits_itself'))
  if (context < contextNear(estimator, ampleContext) && !measuresContext(plan)) {
    const canQuantize =
      estimator instanceof LlamaEstimator && estimator.options.keyBytes >= 2 && !!plan.promptCache()
    notes.push(message('sizing.short_context', { context, full: estimator.maxContext, canQuantize }))
  }
  if (plan.promptCache()?.isOff) notes.push(message('sizing.no_prompt_cache'))
  if (sizing.task === 'chat' && sizing.model.profile?.lacksProjector)
    notes.push(message('sizing.no_projector'))
  return notes
}

/** vLLM uses the longest context that fits, also on a GPU whose size the cluster does not know. */
export const measuresContext = ({ sizing, gpuLimit }: MemoryPlan): boolean =>
  sizing.runtime.name === 'vllm' && gpuLimit === Infinity && !needsUnifiedLimit(sizing)

const gpuOption = ({ role }: Sizing) => (role.gpu?.share ? '--gpu-share' : '--gpu-memory')

function offloadHint({ estimator, sizing, gpuLimit, hostMemory }: MemoryPlan): string[] {
  if (!(estimator instanceof LlamaEstimator) || !sizing.model.profile) return []
  for (const tokens of [2 * usualContext, usualContext]) {
    const estimate = (changes: object) =>
      estimator.estimate(contextNear(estimator, tokens), sizing.role.resources.gpu, changes)
    const found = estimator.offloadOption((changes) => totalBytes(estimate(changes).gpu) <= gpuLimit)
    const host = found && estimate(found.changes).host
    if (host && totalBytes(host) <= hostMemory.limit)
      return [
        `To run it more slowly, with ${formatBytes(host.weights)} of its ${found.kind} in host memory, add \`-- ${found.option}\`.`,
      ]
  }
  return []
}

/** Returns the error for a replica that needs more of one kind of memory than it can get. */
export function tooLarge(plan: MemoryPlan, kind: 'host' | 'gpu', use: MemoryUse): ProblemError {
  const { sizing, estimator, context, device, hostMemory } = plan
  const { model, runtime, role } = sizing
  const isGpu = kind === 'gpu'
  const option = isGpu ? gpuOption(sizing) : '--memory'
  const limit = isGpu ? plan.gpuLimit : hostMemory.limit
  const isGiven = isGpu ? !device : hostMemory.given !== undefined
  const largest = isGpu ? `GPU (${device?.model} on ${device?.node})` : `node (${hostMemory.node})`
  const figures = `Model ${model.title ?? `${model.id}@${model.version}`} is ${formatBytes(model.bytes)} and needs about ${formatBytes(totalBytes(use))} of ${isGpu ? 'GPU memory per GPU' : 'memory'} with runtime ${runtime.name}${use.kv_cache ? ` and a context of ${context} tokens` : ''}`
  const lack = isGiven
    ? `only ${formatBytes(limit)} is requested`
    : `the largest ${largest} has ${formatBytes(limit)}`
  const isTooLong = estimator.givenContext !== undefined && totalBytes(use) - use.kv_cache < limit
  const hints = [
    ...(isTooLong ? ['Set a shorter context, or none to get the longest that fits.'] : []),
    ...((isGpu ? !isGiven : !role.resources.gpu) ? gpuAdvice(sizing).map((one) => render(one)) : []),
    ...(isGpu ? offloadHint(plan) : []),
    ...excludedGpus(sizing).map((one) => render(one)),
    isGiven
      ? `Request more, or omit ${option} to use the estimate.`
      : `A smaller or quantized model needs less. To override the estimate, set ${option}.`,
  ]
  return new ProblemError(
    isGiven ? 'invalid_spec' : 'never_fits',
    `${figures}, but ${lack}. Estimate: ${memoryText(use)}.`,
    { hint: hints.join(' ') },
  )
}
