// The arguments and variables that a runtime needs for one model. Those of an admin or the user take precedence.
import type { RoleSpec } from '../../../contract/index.ts'
import type { Deployment } from '../../../contract/kinds/endpoint.ts'
import type { ServingProtocol } from '../../../contract/serving/protocols.ts'
import type { ServingRuntime } from '../../../contract/serving/runtimes.ts'
import { type ModelTask, modelTasks } from '../../../contract/serving/tasks.ts'
import { present } from '../../api/present.ts'
import { isLanguageTask, type ModelProfile } from '../model/inspect/profile.ts'
import { loraRanks } from './choose-runtime.ts'
import { reasoningArguments } from './reasoning.ts'
import { type ServedModel, usesRuntime } from './served-model.ts'

interface Choice {
  readonly source: Deployment
  readonly runtime: ServingRuntime
  readonly model: ServedModel
  readonly task: ModelTask | undefined
  /** In tokens. */
  readonly context: number | undefined
}

/**
 * vLLM's parser for each family: the `model_type`, and text in the chat template that shows the format of tool calls.
 * The first match counts. See https://docs.vllm.ai/en/latest/features/tool_calling/
 */
export const toolParsers: readonly (readonly [type: RegExp, marker: string, parser: string])[] = [
  [/^gpt_oss$/, 'tools', 'openai'],
  [/^glm4_moe$/, '<arg_key>', 'glm45'],
  [/^glm4_moe_lite$/, '<arg_key>', 'glm47'],
  [/^gemma4/, '<|tool_call>', 'gemma4'],
  [/^kimi_k2/, '<|tool_calls_section_begin|>', 'kimi_k2'],
  [/^llama4/, 'tools', 'llama4_pythonic'],
  [/^m?llama$/, 'ipython', 'llama3_json'],
  [/^m(in)?i[sx]tral/, '[TOOL_CALLS]', 'mistral'],
  [/^granite/, '<|tool_call|>', 'granite'],
  [/^granite/, '<tool_call>', 'granite4'],
  [/^qwen3/, '<function=', 'qwen3_coder'],
  [/^(qwen|llama$|mistral$|smollm)/, '<tool_call>', 'hermes'],
]

/** The transformers runtime speaks one API for each task. */
export function protocolsOf(
  { name, protocols }: ServingRuntime,
  task: ModelTask | undefined,
): readonly ServingProtocol[] {
  if (name !== 'transformers' || !task) return protocols
  return [modelTasks[task].path.startsWith('/v1/') ? 'openai' : 'mlflow']
}

export function withModelOptions(role: RoleSpec, choice: Choice): RoleSpec {
  const { source, runtime, model, task, context } = choice
  const env = {
    ...(runtime.name === 'llama.cpp' && llamaVariables(choice)),
    ...present({
      LLAMA_ARG_MMPROJ: model.profile?.projector && `{model_dir}/${model.profile.projector.file}`,
      MODEL_TASK: task,
      MODEL_BASE: model.base && '{base_model}',
      MODEL_CONTEXT: context?.toString(),
      MODEL_TRUST_REMOTE_CODE: source.trust_remote_code ? '1' : undefined,
    }),
    ...role.env,
  }
  const { profile } = model
  if (runtime.name !== 'vllm' || !profile || !usesRuntime(source)) return { ...role, env }
  const own = role.command
    .slice(0, role.command.length - (source.args?.length ?? 0))
    .map((word) => (profile.adapter ? word.replace('{model}', '{base_model}') : word))
  const added = vllmArguments(choice, profile).filter(
    ([name = '']) => !own.includes(name) || name === '--served-model-name',
  )
  return { ...role, env, command: [...own, ...added.flat(), ...(source.args ?? [])] }
}

function llamaVariables({ model, task, context = 4096 }: Choice): Record<string, string> {
  const size = String(context)
  const common = { LLAMA_ARG_CTX_SIZE: size }
  if (task !== 'embedding' && task !== 'reranking') return { ...common, LLAMA_ARG_JINJA: '1' }
  // An encoder must process an input in one batch, whose default size is 512 tokens.
  const batch = { ...common, LLAMA_ARG_BATCH: size, LLAMA_ARG_UBATCH: size }
  if (task === 'reranking') return { ...batch, LLAMA_ARG_RERANKING: '1' }
  return { ...batch, LLAMA_ARG_EMBEDDINGS: '1', ...present({ LLAMA_ARG_POOLING: model.profile?.pooling }) }
}

/** Returns each option with its values. */
function vllmArguments({ source, model, task }: Choice, profile: ModelProfile): string[][] {
  const { adapter, type = '', chatTemplate = '' } = profile
  const options: string[][] = []
  if (source.trust_remote_code) options.push(['--trust-remote-code'])
  if (model.base) options.push(['--tokenizer', profile.hasProcessor ? '{model}' : '{base_model}'])
  if (task === 'embedding' || task === 'reranking') options.push(['--runner', 'pooling'])
  if (adapter)
    options.push(
      // Under the endpoint's name, the base model would answer instead of the adapter.
      ['--served-model-name', '{name}:base'],
      ['--enable-lora'],
      ['--lora-modules', '{name}={model}', '{owner}/{name}={model}'],
      ['--max-lora-rank', String(loraRanks.find((rank) => rank >= adapter.rank))],
    )
  const hasOwnTemplate = source.args?.some((word) => /^--chat[-_]template(=|$)/.test(word))
  if (isLanguageTask(task) && !hasOwnTemplate) options.push(...reasoningArguments(profile))
  // Otherwise a caller could make the replica fetch any URL of the lab's network. No host has this name.
  if (profile.vision) options.push(['--allowed-media-domains', 'send-a-data-url.invalid'])
  const parser = toolParsers.find(([family, marker]) => family.test(type) && chatTemplate.includes(marker))
  if (parser && isLanguageTask(task))
    options.push(['--enable-auto-tool-choice'], ['--tool-call-parser', parser[2]])
  return options
}
