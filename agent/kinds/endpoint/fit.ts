import type { RoleSpec } from '../../../contract/index.ts'
import { type MemoryUse, totalBytes } from '../../../contract/serving/memory.ts'
import { present } from '../../api/present.ts'
import type { Template } from '../../state/state.ts'
import { refusal } from './refusal.ts'
import { usesRuntime } from './served-model.ts'
import { measuresContext, notesOf, tooLarge } from './sizing/advice.ts'
import { defaultCpus } from './sizing/capacity.ts'
import { MiB, type Sizing } from './sizing/estimator.ts'
import { LlamaEstimator } from './sizing/llama.ts'
import { contextNear, MemoryPlan, memoryStep } from './sizing/plan.ts'
import { noPromptCache } from './sizing/prompt-cache.ts'
import { needsUnifiedLimit, vllmCommand } from './sizing/vllm.ts'

interface Sized {
  readonly role: RoleSpec
  /** In tokens. */
  readonly context: number | undefined
  readonly estimate: NonNullable<Template['estimate']>
}

/**
 * Gives a role the CPUs, memory and GPU memory that its model is estimated to need, unless the deployment sets them, and
 * the options that keep the runtime within them. Throws ProblemError `never_fits` if an estimate fits no node, and
 * `invalid_spec` if a set value cannot work.
 */
export function sizedFor(sizing: Sizing): Sized {
  const { role, runtime, source } = sizing
  const plan = new MemoryPlan(sizing)
  const { host: bare, gpu, env: placement } = plan.estimate()
  const cache = plan.promptCache()
  const host = { ...bare, prompt_cache: cache?.bytes ?? 0 }
  checkSplit(plan)
  checkMemory(plan, host, gpu)
  const { given, limit } = plan.hostMemory
  const memory = given ?? Math.min(limit, Math.max(1, Math.ceil(totalBytes(host) / memoryStep)) * memoryStep)
  const perGpu =
    plan.device && !role.gpu?.mig && Math.min(plan.gpuLimit, Math.ceil(totalBytes(gpu) / MiB) * MiB)
  const fraction = role.gpu?.share && !sizing.spec.cluster ? '{gpu_fraction}' : undefined
  const isLimited = needsUnifiedLimit(sizing)
  // Repacked weights are copies, which the kernel cannot drop and read again.
  const paging = totalBytes(bare) > memory && { LLAMA_ARG_REPACK: '0' }
  const llama = runtime.name === 'llama.cpp' && { ...(cache?.env ?? noPromptCache), ...paging }
  return {
    role: {
      ...role,
      resources: { ...role.resources, cpu: defaultCpus(sizing, memory), memory },
      ...(perGpu && { gpu: { ...role.gpu, memory: perGpu } }),
      ...(runtime.name === 'vllm' &&
        usesRuntime(source) && { command: vllmCommand(sizing, isLimited ? '{vllm_fraction}' : fraction) }),
      // The default for a GPU job is most of the node, which vLLM would fill and can exceed while it starts.
      ...(isLimited && { defaulted: (role.defaulted ?? []).filter((field) => field !== 'memory') }),
      env: { ...placement, ...llama, ...present({ MODEL_GPU_FRACTION: fraction }), ...role.env },
    },
    context: (measuresContext(plan) ? contextNear(plan.estimator, Infinity) : plan.context) || undefined,
    estimate: {
      memory: { host: rounded(host), ...(totalBytes(gpu) > 0 && { gpu: rounded(gpu) }) },
      notes: notesOf(plan, host),
    },
  }
}

const rounded = (use: MemoryUse) =>
  Object.fromEntries(Object.entries(use).map(([part, bytes]) => [part, Math.round(bytes)])) as MemoryUse

function checkSplit({ estimator, sizing: { role, runtime, model } }: MemoryPlan): void {
  if (estimator.canSplit?.(role.resources.gpu) ?? true) return
  const valid = [1, 2, 3, 4, 5, 6, 7, 8].filter((gpus) => estimator.canSplit?.(gpus))
  throw refusal(
    '/resources',
    `runtime ${runtime.name} cannot split ${model.title ?? model.id} over ${role.resources.gpu} GPUs, because its layers do not divide evenly and its architecture has no pipeline parallelism`,
    `Set --gpu to one of: ${valid.join(', ')}.`,
  )
}

/** A size that the user has set overrides the estimate, as long as the weights can be loaded. */
function checkMemory(plan: MemoryPlan, host: MemoryUse, gpu: MemoryUse): void {
  const {
    estimator,
    hostMemory,
    sizing: { runtime, role },
  } = plan
  const isLlama = estimator instanceof LlamaEstimator
  const isPartial = runtime.partial_load && (!isLlama || estimator.options.isMapped)
  const minBytes = ({ weights }: MemoryUse) => (isPartial ? 0 : weights / (runtime.memory_factor || 1))
  // llama.cpp has no limit of its own, so only the estimate keeps it within a share.
  if ((plan.device || isLlama ? totalBytes(gpu) : minBytes(gpu)) > plan.gpuLimit)
    throw tooLarge(plan, 'gpu', gpu)
  const needed = hostMemory.given === undefined ? totalBytes(host) : role.resources.gpu ? 0 : minBytes(host)
  if (needed > hostMemory.limit) throw tooLarge(plan, 'host', host)
}
