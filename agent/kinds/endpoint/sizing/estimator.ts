import type { RoleSpec, WorkloadSpec } from '../../../../contract/index.ts'
import type { Deployment } from '../../../../contract/kinds/endpoint.ts'
import type { MemoryUse } from '../../../../contract/serving/memory.ts'
import type { ServingRuntime } from '../../../../contract/serving/runtimes.ts'
import type { ModelTask } from '../../../../contract/serving/tasks.ts'
import type { State } from '../../../state/state.ts'
import { isLanguageTask } from '../../model/inspect/profile.ts'
import { type ServedModel, usesRuntime } from '../served-model.ts'
import { numberIn, optionIn } from './arguments.ts'

export const MiB = 1024 ** 2
export const GiB = 1024 ** 3
/** The memory of the driver and its context on each GPU, and of its libraries on the host, in bytes. */
export const gpuOverhead = GiB
/** In tokens. A default context is shorter only if the model would not fit otherwise. */
export const usualContext = 4096

export interface Sizing {
  readonly state: State
  /** The nodes of a compute cluster are unknown. */
  readonly spec: WorkloadSpec
  /** The spec's only role. */
  readonly role: RoleSpec
  readonly owner: string
  readonly source: Deployment
  readonly runtime: ServingRuntime
  readonly model: ServedModel
  readonly task: ModelTask | undefined
}

export interface Estimate {
  /** Without a prompt cache. */
  readonly host: MemoryUse
  /** The use of the fullest GPU. */
  readonly gpu: MemoryUse
  /** The variables that make the runtime follow the estimate. */
  readonly env?: Readonly<Record<string, string>>
}

/** Knows how one runtime loads one model. A context is the number of tokens of one request. */
export interface Estimator {
  /** The longest default context. 0 if the task has none. */
  readonly maxContext: number
  /** The context that the user has set. 0 means `maxContext`. */
  readonly givenContext: number | undefined
  estimate(context: number, gpus: number): Estimate
  /** Whether the model can be split over this many GPUs. */
  canSplit?(gpus: number): boolean
}

export const sum = (values: readonly number[]): number => values.reduce((total, one) => total + one, 0)
export const noMemory: MemoryUse = { weights: 0, kv_cache: 0, prompt_cache: 0, overhead: 0 }

export const maxContextOf = ({ model: { profile }, task }: Sizing): number =>
  profile && isLanguageTask(task) ? (profile.context ?? usualContext) : 0

/** Returns the size of a 16-bit KV cache in bytes. A sliding window also holds a batch of tokens. */
export const cacheBytesOf = ({ profile }: ServedModel, context: number, batch = 0): number =>
  sum(
    (profile?.layout.layers ?? []).map(
      ({ keys, values, window = context }) => 2 * (keys + values) * Math.min(context, window + batch),
    ),
  )

/** Estimates a runtime that divides the weights and the KV cache evenly among its GPUs. */
export function evenEstimator(sizing: Sizing): Estimator {
  const { role, runtime, model } = sizing
  const weights = model.bytes * runtime.memory_factor
  const names = role.command.includes('llama-server') ? '-c --ctx-size' : '--max-model-len'
  return {
    maxContext: maxContextOf(sizing),
    givenContext: numberIn(optionIn(role, names, 'LLAMA_ARG_CTX_SIZE') ?? role.env['MODEL_CONTEXT']),
    estimate(context, gpus) {
      const kv_cache = cacheBytesOf(model, context)
      const host = { ...noMemory, weights, overhead: runtime.memory_overhead + gpus * gpuOverhead }
      if (!gpus) return { host: { ...host, kv_cache }, gpu: noMemory }
      return {
        host: streamsWeights(sizing) ? { ...host, weights: 0 } : host,
        gpu: { ...noMemory, weights: weights / gpus, kv_cache: kv_cache / gpus, overhead: gpuOverhead },
      }
    },
  }
}

/** Whether the weights go to the GPU piece by piece. Other loaders first build the whole model in host memory. */
function streamsWeights({ runtime, source, model, task }: Sizing): boolean {
  if (!usesRuntime(source) || runtime.partial_load) return false
  if (runtime.name !== 'transformers') return runtime.needs_gpu || !!model.profile
  return task !== 'embedding' && task !== 'reranking'
}
