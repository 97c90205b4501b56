// Finds the cache that llama.cpp allocates for each layer. test/interop/large-models/estimates.test.ts compares the two.
import type { GgufHeader } from './gguf-header.ts'
import { firstCount, type LayerCache, maxLayers, type ModelLayout } from './profile.ts'

/**
 * In these architectures, the last of every N layers sees the whole context, or the first if N is negative. The others
 * have a sliding window. Newer files list the pattern. Elsewhere, as in Phi-3, llama.cpp ignores the window.
 */
const windowPeriods = new Map(
  Object.entries({
    afmoe: 4,
    cohere2: 4,
    cohere2moe: -4,
    'exaone-moe': 4,
    exaone4: 4,
    gemma2: 2,
    gemma3: 6,
    gemma3n: 5,
    'gpt-oss': 2,
    laguna: -4,
    llama4: 4,
    mellum: 4,
    'muse-glimmer': 4,
    olmo2: 4,
    plamo3: 8,
    smallthinker: -4,
  }),
)
const defaultWindows = new Map(Object.entries({ gemma2: 4096, llama4: 8192 }))

/** Returns one layer's value of a key, or undefined if the file has none. */
type Lookup = (key: string) => number | undefined

export function ggufLayout(architecture: string, values: GgufHeader['values']): ModelLayout {
  const lookupIn = (layer: number) => (key: string) => {
    const value = values.get(`${architecture}.${key}`)
    const own = Array.isArray(value) ? value[layer] : value
    return own === 0 ? 0 : firstCount(own)
  }
  const first = lookupIn(0)
  const length = Math.min(first('block_count') || 1, maxLayers)
  // The last layers may use the cache of earlier ones, or serve only for speculative decoding.
  const cached = length - (first('attention.shared_kv_layers') ?? 0) - (first('nextn_predict_layers') ?? 0)
  const pattern = values.get(`${architecture}.attention.sliding_window_pattern`)
  const known = windowPeriods.get(architecture) ?? 1
  const period = firstCount(pattern) ?? Math.abs(known)
  const window = first('attention.sliding_window') ?? defaultWindows.get(architecture)
  const interval = first('full_attention_interval') || (/^qwen3(next|5)/.test(architecture) ? 4 : 1)
  const layers = Array.from({ length }, (_, at): LayerCache => {
    if (at >= cached) return { keys: 0, values: 0 }
    const get = lookupIn(at)
    const heads = get('attention.head_count_kv') ?? get('attention.head_count')
    if (!heads || (get('attention.recurrent_layers') ?? (at + 1) % interval)) {
      const isFeedForward = architecture.startsWith('nemotron_h') && get('feed_forward_length')
      return { keys: 0, values: 0, stateBytes: isFeedForward ? 0 : stateBytesOf(get) }
    }
    const slides = Array.isArray(pattern) ? pattern[at] : (known < 0 ? at : at + 1) % period
    const attention = attentionOf(get, heads, (slides && window) || undefined)
    return architecture === 'falcon-h1' ? { ...attention, stateBytes: stateBytesOf(get) } : attention
  })
  return {
    layers,
    width: first('embedding_length') ?? 0,
    heads: first('attention.head_count') ?? 0,
    vocabulary: firstCount(values.get('tokenizer.ggml.tokens')) ?? 0,
  }
}

function attentionOf(get: Lookup, heads: number, window: number | undefined): LayerCache {
  const lengthOf = (kind: string) =>
    (window && get(`attention.${kind}_length_swa`)) ??
    get(`attention.${kind}_length`) ??
    (get('embedding_length') ?? 0) / (get('attention.head_count') || 1)
  // With latent attention (MLA), the values are a part of the keys.
  const values = get('attention.key_length_mla') ? 0 : heads * lengthOf('value')
  return { keys: heads * lengthOf('key') + (get('attention.indexer.key_length') ?? 0), values, window }
}

/** A model has only one of these kinds of recurrent state, in 32-bit numbers. */
function stateBytesOf(get: Lookup): number {
  const size = (key: string) => get(key) ?? 0
  const history = (key: string) => Math.max(0, size(key) - 1)
  const channels = size('ssm.inner_size') + 2 * size('ssm.group_count') * size('ssm.state_size')
  const mamba = history('ssm.conv_kernel') * channels + size('ssm.inner_size') * size('ssm.state_size')
  const kimi = size('attention.head_count') * size('kda.head_dim') * (size('kda.head_dim') + 9)
  const lfmOrRwkv = size('embedding_length') * (history('shortconv.l_cache') + size('wkv.head_size'))
  return 4 * (mamba + kimi + lfmOrRwkv)
}
