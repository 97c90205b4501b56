import { configLayout, textConfigOf } from './config-layout.ts'
import { type Fields, fieldsOf, type ModelDirectory, nameIn } from './directory.ts'
import { firstCount, type ModelProfile } from './profile.ts'
import { transformersHas } from './supported.ts'
import { taskOf } from './task.ts'

/** Describes a Hugging Face directory. `base` supplies an adapter's weights, or a missing tokenizer. */
export function profileOf(own: ModelDirectory, base?: ModelDirectory): ModelProfile {
  const { adapter, modules, hasProcessor } = own
  const config = adapter && base ? base.config : own.config
  const chatTemplate = own.chatTemplate || (base && !hasProcessor ? base.chatTemplate : '')
  const architecture = nameIn(fieldsOf(config['architectures'])[0])
  // A static embedding model has a config.json that Transformers never reads.
  const usesTransformers = modules[0]?.endsWith('.Transformer') ?? true
  const type = (usesTransformers && nameIn(config['model_type'])) || undefined
  const quantization = fieldsOf(config['quantization_config'])
  const text = textConfigOf(config)
  return {
    file: own.path || null,
    task: taskOf({ ...own, config, chatTemplate }, architecture),
    architecture: architecture || (type ?? 'unknown'),
    bytes: own.bytes + (adapter && base ? base.bytes : 0),
    context: firstCount(
      ...['max_position_embeddings', 'n_positions', 'max_seq_len', 'seq_length'].map((key) => text[key]),
    ),
    layout: configLayout(text),
    type,
    // MLX writes only the number of bits.
    quantization: nameIn(quantization['quant_method']) || ('bits' in quantization ? 'mlx' : undefined),
    needsRemoteCode:
      modules.some((name) => !name.startsWith('sentence_transformers.')) ||
      ('auto_map' in config && !isBuiltIn(type, architecture)),
    chatTemplate,
    vision: (!!chatTemplate && hasImageEncoder(config)) || undefined,
    hasProcessor,
    adapter: adapter && adapterOf(adapter),
  }
}

const hasImageEncoder = (config: Fields) =>
  !!(
    config['vision_config'] ??
    config['img_processor'] ??
    fieldsOf(config['thinker_config'])['vision_config']
  )

/** A custom class can claim a known type, as JinaBert does. The built-in class would load it with random weights. */
function isBuiltIn(type: string | undefined, architecture: string): boolean {
  const start = type?.split(/[-_]/)[0] ?? ''
  return transformersHas('all', type) && architecture.toLowerCase().startsWith(start)
}

function adapterOf(config: Fields): ModelProfile['adapter'] {
  const isSet = (value: unknown) =>
    typeof value === 'object' ? Object.keys(value ?? {}).length > 0 : !!value
  const extras =
    'use_dora use_bdlora use_qalora modules_to_save lora_bias rank_pattern alpha_pattern trainable_token_indices layer_replication alora_invocation_tokens'
  return {
    rank: firstCount(config['r']) ?? 8,
    isPlain:
      config['peft_type'] === 'LORA' &&
      // These initializations change the weights of the base model.
      !/^(pissa|olora|corda|loftq)/i.test(nameIn(config['init_lora_weights'])) &&
      (config['bias'] ?? 'none') === 'none' &&
      !extras.split(' ').some((key) => isSet(config[key])),
  }
}
