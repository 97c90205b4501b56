import { type Fields, fieldsOf, nameIn } from './directory.ts'
import { firstCount, type LayerCache, maxLayers, type ModelLayout } from './profile.ts'

/** Older files omit `layer_types`. In these models, one of every N layers then sees the whole context. */
const windowPeriods = new Map(
  Object.entries({ gemma2: 2, gemma3_text: 6, cohere2: 4, llama4_text: 4, mistral: Infinity }),
)
/** Gemma 3's files omit the values that equal these defaults of its class. */
const gemma3 = {
  head_dim: 256,
  num_attention_heads: 8,
  num_key_value_heads: 4,
  vocab_size: 262_208,
  max_position_embeddings: 131_072,
}

const countIn =
  (config: Fields) =>
  (...keys: string[]) =>
    firstCount(...keys.map((key) => config[key]))

/** Returns a Transformers config, with the fields of its language model at the top level. */
export function textConfigOf(config: Fields): Fields {
  const text = { ...config, ...fieldsOf(config['text_config'] ?? config['llm_config']) }
  return text['model_type'] === 'gemma3_text' ? { ...gemma3, ...text } : text
}

/** Describes the layers in a result of `textConfigOf`. */
export function configLayout(config: Fields): ModelLayout {
  const count = countIn(config)
  const heads = count('num_attention_heads', 'n_head', 'n_heads') ?? 0
  const width = count('hidden_size', 'n_embd', 'd_model') ?? 0
  const latent = count('kv_lora_rank')
  const kvHeads = latent ? 1 : (count('num_key_value_heads') ?? (heads || 1))
  const size = count('head_dim') ?? width / (heads || 1)
  const length = Math.min(count('num_hidden_layers', 'n_layer', 'n_layers', 'num_layers') ?? 1, maxLayers)
  const layers = Array.from({ length }, (_, at): LayerCache => {
    const kind = kindOf(config, at)
    // The state of a recurrent layer is small beside the overhead of these runtimes.
    if (/linear|mamba|conv|mlp|moe/.test(kind) || at >= length - (count('num_kv_shared_layers') ?? 0))
      return { keys: 0, values: 0 }
    if (latent) return { keys: latent + (count('qk_rope_head_dim') ?? 0), values: 0 }
    const window = /sliding|chunked/.test(kind) ? count('sliding_window', 'attention_chunk_size') : undefined
    const keys = window
      ? kvHeads * size
      : (count('num_global_key_value_heads') ?? kvHeads) * (count('global_head_dim') ?? size)
    return { keys, values: keys, window }
  })
  const isFloat32 = (config['dtype'] ?? config['torch_dtype']) === 'float32'
  return {
    layers,
    width,
    heads,
    kvHeads,
    vocabulary: count('vocab_size') ?? 0,
    splitSizes: splitSizesOf(config),
    isFloat32,
  }
}

function kindOf(config: Fields, layer: number): string {
  const count = countIn(config)
  const listed = nameIn(fieldsOf(config['layer_types'] ?? config['layers_block_type'])[layer])
  if (listed) return listed
  const hybrid = config['hybrid_override_pattern']
  if (typeof hybrid === 'string') return hybrid[layer] === '*' ? 'full_attention' : 'mamba'
  if ((layer + 1) % (count('full_attention_interval', 'attn_layer_period') ?? 1)) return 'linear_attention'
  const period = count('sliding_window_pattern') ?? windowPeriods.get(nameIn(config['model_type'])) ?? 1
  return (layer + 1) % period ? 'sliding_attention' : 'full_attention'
}

function splitSizesOf(config: Fields): number[] {
  const count = countIn(config)
  const quantization = fieldsOf(config['quantization_config'])
  const scheme = fieldsOf(fieldsOf(fieldsOf(quantization['config_groups'])['group_0'])['weights'])
  const block = fieldsOf(quantization['weight_block_size'] ?? scheme['block_structure'])[0]
  // Weights that share a scale must stay on one GPU: https://github.com/vllm-project/vllm/issues/21695
  const group = firstCount(quantization['group_size'], scheme['group_size'], block) ?? 1
  return [
    Math.ceil((count('intermediate_size') ?? 0) / group),
    Math.ceil((count('moe_intermediate_size') ?? 0) / group),
    // vLLM pads the vocabulary.
    Math.ceil((count('vocab_size') ?? 0) / 64) * 64,
    count('linear_num_key_heads', 'mamba_n_heads', 'mamba_num_heads') ?? 0,
    countIn(fieldsOf(config['vision_config']))('num_heads', 'num_attention_heads') ?? 0,
  ]
}
