import type { ModelTask } from '../../../../contract/serving/tasks.ts'

/** llama.cpp loads no model with more layers. */
export const maxLayers = 512

/** The cache that one layer needs for a sequence. */
export interface LayerCache {
  /** The number of values in the KV cache for each token, over all heads. */
  readonly keys: number
  readonly values: number
  /** The length of a sliding window, in tokens. */
  readonly window?: number | undefined
  /** The size of a recurrent layer's state. */
  readonly stateBytes?: number
}

/** The dimensions that decide a model's use of memory. Unknown ones are 0. */
export interface ModelLayout {
  readonly layers: readonly LayerCache[]
  /** The hidden size. */
  readonly width: number
  readonly vocabulary: number
  readonly heads: number
  readonly kvHeads?: number
  /** The other sizes that tensor parallelism must divide evenly. */
  readonly splitSizes?: readonly number[]
  readonly isFloat32?: boolean
}

/** The serving requirements that are read from a model's files. */
export interface ModelProfile {
  /** The file or subdirectory to load. null: the whole directory. */
  readonly file: string | null
  /** Undefined if the files name no task that can be served. */
  readonly task: ModelTask | undefined
  /** A class such as `LlamaForCausalLM`, or the architecture of a GGUF file. */
  readonly architecture: string
  /** The size of the weights that are loaded, with those of an adapter's base model. */
  readonly bytes: number
  /** The longest sequence, in tokens. */
  readonly context: number | undefined
  readonly layout: ModelLayout
  /** The size of each tensor of a GGUF model in bytes, by name. */
  readonly tensors?: ReadonlyMap<string, number>
  /** Transformers' `model_type`. Undefined if Transformers does not load the model. */
  readonly type?: string | undefined
  /** The method, such as `awq`. */
  readonly quantization?: string | undefined
  readonly needsRemoteCode?: boolean
  readonly chatTemplate?: string
  /** Set if the model takes images beside text. */
  readonly vision?: true | undefined
  /** The multimodal projector that llama.cpp loads with a GGUF model. */
  readonly projector?: { readonly file: string; readonly bytes: number }
  /** Set if its family usually has a projector, but none was found. */
  readonly lacksProjector?: true
  /** Whether the model itself has a tokenizer or processor. */
  readonly hasProcessor?: boolean
  /** `isPlain`: the adapter has only LoRA matrices. */
  readonly adapter?: { readonly rank: number; readonly isPlain: boolean } | undefined
  /** The pooling that a GGUF file needs for embeddings, if it names none. */
  readonly pooling?: 'mean' | 'last' | undefined
}

export const isLanguageTask = (task: ModelTask | undefined): boolean =>
  task === 'chat' || task === 'completion'

/** Returns the first value that is a plausible size. */
export const firstCount = (...values: unknown[]): number | undefined =>
  values.find((one): one is number => Number.isInteger(one) && Number(one) > 0 && Number(one) < 2 ** 31)
