import type { ModelTask } from '../../../../contract/serving/tasks.ts'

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
  /** The size of the KV cache for each token, at 16 bits per value. */
  readonly tokenBytes: number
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
