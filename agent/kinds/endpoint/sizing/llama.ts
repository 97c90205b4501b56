// Follows llama.cpp's allocations. test/interop/large-models/estimates.test.ts compares them with its own figures.
import { type MemoryUse, totalBytes } from '../../../../contract/serving/memory.ts'
import type { LayerCache, ModelLayout } from '../../model/inspect/profile.ts'
import { refusal } from '../refusal.ts'
import {
  type Estimate,
  type Estimator,
  GiB,
  gpuOverhead,
  maxContextOf,
  MiB,
  noMemory,
  type Sizing,
  sum,
  usualContext,
} from './estimator.ts'
import { type LlamaOptions, llamaOptionsOf, overriddenTensors } from './llama-options.ts'

/** The buffers for each token of an embedding model, whose batch is as long as its context. */
const batchTokenBytes = 256 * 1024
/** The compute buffer of an image encoder. */
const projectorOverhead = 512 * MiB
const maxDevices = 16
const unknownLayout: ModelLayout = { layers: [{ keys: 0, values: 0 }], width: 0, heads: 0, vocabulary: 0 }
/** llama.cpp rounds the tokens of each KV cache up. */
const padded = (tokens: number) => Math.ceil(tokens / 256) * 256

export class LlamaEstimator implements Estimator {
  readonly maxContext: number
  readonly givenContext: number | undefined
  readonly options: LlamaOptions
  readonly layout: ModelLayout
  readonly #sizing: Sizing
  readonly #isBatched: boolean
  readonly #weights: ReturnType<typeof weightsOf>

  /** Throws ProblemError `invalid_spec` if a pattern of --override-tensor is unusable. */
  constructor(sizing: Sizing) {
    const { role, model, task } = sizing
    this.#sizing = sizing
    this.#isBatched = task === 'embedding' || task === 'reranking'
    this.options = llamaOptionsOf(role)
    this.layout = model.profile?.layout ?? unknownLayout
    this.#weights = weightsOf(sizing, this.layout.layers.length)
    const trained = model.profile?.context ?? usualContext
    const { context, streams } = this.options
    this.maxContext = this.#isBatched ? Math.min(trained, 2 * usualContext) : maxContextOf(sizing)
    this.givenContext = context === undefined ? undefined : Math.ceil((context || trained) / streams)
  }

  /** `changes` replace the user's options. */
  estimate(context: number, gpus: number, changes: Partial<LlamaOptions> = {}): Estimate {
    const options = { ...this.options, ...changes }
    const { host, layers } = this.#place(context, gpus ? options : { ...options, gpuLayers: 0 })
    const groups = balanced(layers, options.splitMode === 'none' ? Math.min(1, gpus) : gpus)
    const devices = groups.map((group) => ({
      ...noMemory,
      weights: sum(group.map((one) => one.weights)),
      kv_cache: sum(group.map((one) => one.kv_cache)),
      overhead: gpuOverhead + this.#computeBytes(context, gpus),
    }))
    const { runtime, model } = this.#sizing
    host.overhead += runtime.memory_overhead + gpus * gpuOverhead + (this.#isBatched ? GiB : 0)
    if (!gpus) host.overhead += this.#computeBytes(context, 0)
    if (model.profile?.projector) {
      const holder = (options.isProjectorOnGpu && devices[0]) || host
      holder.weights += model.profile.projector.bytes
      holder.overhead += projectorOverhead
    }
    // By default, each GPU gets as many layers, even if some have their experts in host memory.
    const isSplit = gpus > 1 && layers.length > 0 && options.splitMode === 'layer' && !!model.profile
    const env = {
      ...(context > 0 && { LLAMA_ARG_CTX_SIZE: String(context * options.streams) }),
      LLAMA_ARG_FIT: options.fitsItself ? 'on' : 'off',
      ...(isSplit && { LLAMA_ARG_TENSOR_SPLIT: groups.map(({ length }) => length).join() }),
    }
    return { host, gpu: devices.toSorted((a, b) => totalBytes(b) - totalBytes(a))[0] ?? noMemory, env }
  }

  /** Returns the option that keeps the fewest weights in host memory and passes a test. Experts cost the least speed. */
  offloadOption(fits: (changes: Partial<LlamaOptions>) => boolean) {
    const { length } = this.layout.layers
    const step = Math.ceil(length / 128)
    const counts = Array.from({ length: Math.ceil(length / step) }, (_, at) => (at + 1) * step)
    const hasExperts = this.#weights.layers.some(({ experts }) => experts)
    return [
      ...(hasExperts ? counts : []).map((count) => ({
        option: `--n-cpu-moe ${count}`,
        kind: 'experts',
        changes: { hostExperts: count },
      })),
      ...counts
        .toReversed()
        .map((count) => ({ option: `--gpu-layers ${count}`, kind: 'layers', changes: { gpuLayers: count } })),
    ].find(({ changes }) => fits(changes))
  }

  /** Returns the bytes of one layer's cache for a number of tokens. */
  tokenBytes({ keys, values }: LayerCache, tokens: number): number {
    return tokens * (keys * this.options.keyBytes + values * this.options.valueBytes)
  }

  /** Returns the number of tokens that a layer's cache has room for, in each stream. */
  cellsOf({ window }: LayerCache, context: number): number {
    const { hasWindows, slots, streams, batch } = this.options
    const slides = window && hasWindows && !this.#isBatched
    return padded(slides ? Math.min(context, (window * slots) / streams + batch) : context)
  }

  /** Returns what stays in host memory, and each layer that goes to a GPU. */
  #place(context: number, { gpuLayers, hostExperts, isCacheOnGpu, slots, streams }: LlamaOptions) {
    const { input, tied, layers: all } = this.#weights
    // Tied embeddings are loaded again as the output layer, unless the CPU uses them without repacking.
    const host = { ...noMemory, weights: input, overhead: gpuLayers ? 0 : tied }
    const layers: MemoryUse[] = []
    for (const [at, { dense, experts }] of all.entries()) {
      const cache = this.layout.layers[at]
      const bytes = cache
        ? this.tokenBytes(cache, this.cellsOf(cache, context) * streams) + (cache.stateBytes ?? 0) * slots
        : 0
      const own = at < all.length - gpuLayers ? host : { ...noMemory, weights: cache ? 0 : tied }
      const expertHolder = at < hostExperts ? host : own
      const cacheHolder = isCacheOnGpu ? own : host
      own.weights += dense
      expertHolder.weights += experts
      cacheHolder.kv_cache += bytes
      if (own !== host) layers.push(own)
    }
    return { host, layers }
  }

  /** One buffer holds first each layer's intermediate results, and then the logits of a batch. */
  #computeBytes(context: number, gpus: number): number {
    if (this.#isBatched) return context * batchTokenBytes
    const { batch, hasFlashAttention, keyBytes, valueBytes } = this.options
    const { layers, width, heads, vocabulary } = this.layout
    // A pipeline over several GPUs has four attention masks in flight.
    const attention = 4 * context * ((gpus > 1 ? 4 : 1) + (hasFlashAttention ? 0 : heads))
    const dequantized =
      keyBytes + valueBytes < 4 ? 2 * context * Math.max(...layers.map((one) => one.keys + one.values)) : 0
    return Math.max(4 * batch * (vocabulary + width), batch * (attention + 64 * width) + dequantized)
  }
}

/** Returns the bytes that always stay in host memory, and those of each layer. The output layer is the last. */
function weightsOf({ role, model, runtime: { memory_factor } }: Sizing, count: number) {
  const tensors = model.profile?.tensors ?? new Map<string, number>()
  const overridden = overriddenTensors(role, [...tensors.keys()])
  if (!overridden)
    throw refusal(
      '/args',
      'a pattern of --override-tensor is invalid, or takes too long to match',
      'Shorten it, remove lookaheads and backreferences, or use --n-cpu-moe.',
    )
  // The bytes of tensors whose entries could not be read are spread over the layers.
  const rest = (model.bytes - sum([...tensors.values()])) * memory_factor
  const isHeader = tensors.size > 0 && rest < 32 * MiB
  const layers = Array.from({ length: count + 1 }, () => ({
    dense: isHeader ? 0 : Math.floor(rest / (count + 1)),
    experts: 0,
  }))
  let input = 0
  for (const [name, bytes] of tensors) {
    const layer = layers[Math.min(count, Number(/^blk\.(\d+)\./.exec(name)?.[1] ?? count))]
    if (!layer || overridden.has(name) || name.endsWith('token_embd.weight')) input += bytes * memory_factor
    else layer[/\.ffn_\w+exps\./.test(name) ? 'experts' : 'dense'] += bytes * memory_factor
  }
  const tied = tensors.has('output.weight') ? 0 : (tensors.get('token_embd.weight') ?? 0) * memory_factor
  return { input, tied, layers }
}

/** Divides consecutive layers into groups with about the same number of bytes. */
function balanced(layers: readonly MemoryUse[], count: number): MemoryUse[][] {
  const groups = Array.from({ length: Math.min(count, maxDevices) }, (): MemoryUse[] => [])
  const each = (sum(layers.map(totalBytes)) + 1) / groups.length
  let before = 0
  for (const layer of layers) {
    groups[Math.floor((before + totalBytes(layer) / 2) / each)]?.push(layer)
    before += totalBytes(layer)
  }
  return groups
}
