// Chooses vLLM's reasoning parser: https://docs.vllm.ai/en/latest/features/reasoning_outputs/
// Most parsers take all text before `</think>` for reasoning, and would hide the answers of a model that never reasons.
// Such a model often has the type of one that does, so the chat template decides.
import type { ModelProfile } from '../model/inspect/profile.ts'

const has =
  (...markers: string[]) =>
  (template: string) =>
    markers.every((one) => template.includes(one))

/** Whether each answer starts inside `<think>`. Qwen3-Instruct-2507 has that tag only for earlier messages. */
function opensThinking(template: string): boolean {
  const prompt = template.slice(template.lastIndexOf('add_generation_prompt'))
  return prompt.includes('<think>') && !/<\/think>|\bif\b/.test(prompt)
}

/** The first match counts. vLLM itself chooses the parser of gpt-oss. */
const parsers: readonly (readonly [type: RegExp, matches: (template: string) => boolean, parser: string])[] =
  [
    [/^gemma4/, has('<|channel>'), 'gemma4'],
    [/^m(in)?istral/, has('[THINK]', '[TOOL_CALLS]'), 'mistral'],
    // Magistral has its template in Mistral's own tokenizer. This parser leaves other answers alone.
    [/^mistral3$/, (template) => !template, 'mistral'],
    [/^glm(4v?)?_moe|^glm4v$/, has('<think>', 'enable_thinking'), 'glm45'],
    [/^kimi_k2/, has('<think>'), 'kimi_k2'],
    [/^minimax_m2/, opensThinking, 'minimax_m2'],
    [/^nemotron_h/, has('<think>', 'enable_thinking', '<|im_start|>'), 'nemotron_v3'],
    [/^deepseek_v3/, has('</think>', 'thinking'), 'deepseek_v3'],
    [/^(deepseek_v3|qwen[23]|llama)$/, has('</think>', '<｜Assistant｜>'), 'deepseek_r1'],
    [/^(qwen3|smollm3)/, has('<think>', 'enable_thinking'), 'qwen3'],
    [/^qwen3/, opensThinking, 'deepseek_r1'],
    // Unlike deepseek_r1, this parser also starts if the tags are not tokens of their own.
    [/^(qwen|llama$|olmo3)/, opensThinking, 'qwen3'],
  ]

/** Returns the options that make vLLM return a chat model's reasoning apart from its answer, each with its values. */
export function reasoningArguments({ type = '', chatTemplate = '' }: ModelProfile): string[][] {
  const parser = parsers.find(([family, matches]) => family.test(type) && matches(chatTemplate))?.[2]
  if (!parser) return []
  // The small Qwen3.5 models reason only on request, while the parser assumes the opposite.
  const isOptIn =
    parser === 'qwen3' && /enable_thinking is defined and enable_thinking( is true)? -?%/.test(chatTemplate)
  return [
    ['--reasoning-parser', parser],
    ...(isOptIn ? [['--default-chat-template-kwargs', '{"enable_thinking":false}']] : []),
  ]
}
