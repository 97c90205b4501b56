// test/interop/large-models/supported.py writes supported.json from the packages themselves.
import lists from './supported.json' with { type: 'json' }

const has = (names: string, name: string | undefined) => !!name && ` ${names} `.includes(` ${name} `)

export const transformersVersion = lists.transformers.version
export const vllmVersion = lists.vllm.version

/** Whether Transformers has a `model_type`, at all or among one kind of model. */
export const transformersHas = (kind: keyof typeof lists.transformers, type: string | undefined): boolean =>
  has(lists.transformers[kind], type)

/** Whether vLLM supports an architecture for one use, or a method of quantization. */
export const vllmHas = (kind: keyof typeof lists.vllm, name: string | undefined): boolean =>
  has(lists.vllm[kind], name)
