// For each family: the end of its chat template in short, and how it writes the reasoning "Hmm." and the answer "Paris."
const prompt = (text: string) => `{% if add_generation_prompt %}${text}{% endif %}`
const chatMl = (text: string) => prompt(`<|im_start|>assistant\n${text}`)
const history = '{# <think></think> <tool_call> #}'
const ifOff =
  '{% if enable_thinking is defined and enable_thinking is false %}<think>\n\n</think>\n\n{% endif %}'
const ifOn =
  '{% if enable_thinking is defined and enable_thinking is true %}<think>{% else %}<think></think>{% endif %}'
const opened = 'Hmm.</think>Paris.'
const whole = `<think>${opened}`

export const reasoningSamples: readonly (readonly [
  name: string,
  type: string,
  template: string,
  output: string,
])[] = [
  ['qwen3-hybrid', 'qwen3', history + chatMl(ifOff), whole],
  ['qwen3-instruct-2507', 'qwen3', history + chatMl(''), 'Paris.'],
  // https://github.com/vllm-project/vllm/issues/22507
  ['qwen3-thinking-2507', 'qwen3_moe', history + chatMl('<think>\n'), opened],
  ['qwen3.5-small', 'qwen3_5', `{# <function= #}${chatMl(ifOn)}`, 'Paris.'],
  [
    'smollm3-no-think',
    'smollm3',
    `{# enable_thinking #}${history}${chatMl('<think>\n\n</think>\n')}`,
    'Paris.',
  ],
  ['bielik', 'llama', history + chatMl('{% if enable_thinking %}<think>{% endif %}'), 'Paris.'],
  ['qwq', 'qwen2', history + chatMl('<think>\n'), opened],
  ['olmo3-think', 'olmo3', chatMl('<think>'), opened],
  ['r1-distill', 'llama', `{# </think> #}${prompt('<｜Assistant｜><think>\n')}`, opened],
  ['r1-0528', 'deepseek_v3', `{# </think> #}${prompt('<｜Assistant｜>')}`, whole],
  [
    'deepseek-v3.1',
    'deepseek_v3',
    prompt('<｜Assistant｜>{{ "<think>" if thinking else "</think>" }}'),
    'Paris.',
  ],
  ['glm-4.6', 'glm4_moe', `{# <arg_key> #}${prompt(`<|assistant|>${ifOff}`)}`, whole],
  ['kimi-k2-thinking', 'kimi_k2', history + prompt('<|im_middle|>'), whole],
  ['minimax-m2', 'minimax_m2', prompt('ai\n<think>\n'), opened],
  ['nemotron-3', 'nemotron_h', `{# enable_thinking #}${chatMl('<think>\n')}`, opened],
  ['magistral', 'mistral3', '{# [THINK] [TOOL_CALLS] #}[/INST]', '[THINK]Hmm.[/THINK]Paris.'],
  ['gemma-4', 'gemma4', '{# <|channel> #}<|turn>model\n', '<|channel>thought\nHmm.<channel|>Paris.'],
  ['gemma-4-off', 'gemma4', '<|turn>model\n<|channel>thought\n<channel|>', 'Paris.'],
]
