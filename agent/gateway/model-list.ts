// Answers GET /v1/models from the state. Front ends poll it, which must neither wake an endpoint nor keep it awake.
import { contextOf, type EndpointRow, revisionsInUse, servingRevision } from '../state/resources/endpoints.ts'

/** Describes an endpoint as a model of OpenAI's API. That API has no context length, so clients read other servers' fields. */
export function modelView(row: EndpointRow) {
  // Until vLLM has started, only an upper bound is known.
  const isKnown = revisionsInUse(row).some(({ context, template }) => context || template.runtime !== 'vllm')
  const tokens = isKnown ? contextOf(row) : undefined
  const hasVision = revisionsInUse(row).every(({ template }) => template.vision)
  return {
    id: row.id,
    object: 'model',
    created: Math.floor(Date.parse(row.created_at) / 1000),
    owned_by: row.owner,
    task: servingRevision(row)?.template.task,
    ...(hasVision && { architecture: { input_modalities: ['text', 'image'], output_modalities: ['text'] } }),
    // The names of vLLM, OpenRouter, Groq, Anthropic and llama.cpp.
    ...(tokens && {
      max_model_len: tokens,
      context_length: tokens,
      context_window: tokens,
      max_input_tokens: tokens,
      meta: { n_ctx: tokens },
    }),
  }
}

/** Lists the models that can chat first, because many clients preselect the first one. */
export function modelList(rows: readonly EndpointRow[]) {
  const canChat = (row: EndpointRow) =>
    !row.spec.stopped && (servingRevision(row)?.template.task ?? 'chat') === 'chat'
  const sorted = rows.toSorted((a, b) => Number(canChat(b)) - Number(canChat(a)) || (a.id < b.id ? -1 : 1))
  return { object: 'list', data: sorted.map(modelView) }
}

/** Whether the endpoint's server has just one model, under the endpoint's name. Any other server lists its own models. */
export const hasOneModel = (row: EndpointRow): boolean =>
  revisionsInUse(row).every(
    ({ template: { runtime, protocols, source } }) =>
      ['llama.cpp', 'vllm', 'transformers'].includes(runtime) &&
      protocols.includes('openai') &&
      !source.command &&
      !source.args?.some((word) => /^--(lora.modules|served.model.name)/.test(word)),
  )
