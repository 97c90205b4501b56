import { expect, it, vi } from 'vitest'
import { TokenCounter } from './token-counter.ts'

/** Returns [prompt, completion] for the response to a request of 400 bytes. Lists are sent as server-sent events. */
function count(body: object | string, chunkBytes = 7): number[] {
  const isStream = Array.isArray(body)
  const whole = typeof body === 'string' ? body : JSON.stringify(body)
  const bytes = Buffer.from(
    isStream ? body.map((event) => `data: ${JSON.stringify(event)}\n\n`).join('') : whole,
  )
  const counter = new TokenCounter(isStream)
  for (let at = 0; at < bytes.length; at += chunkBytes) counter.add(bytes.subarray(at, at + chunkBytes))
  const { prompt, completion } = counter.total(400)
  return [prompt, completion]
}

const piece = (content: string | null) => ({ choices: [{ delta: { content } }] })
const pieces = [piece(null), piece(''), piece('Paris'), piece('"'), piece('巴黎')]
const usage = { prompt_tokens: 12, completion_tokens: 5, prompt_tokens_details: { cached_tokens: 3 } }
const timings = { cache_n: 3, prompt_n: 9, prompt_ms: 1.5, predicted_n: 5 }
const messageStart = {
  type: 'message_start',
  message: { content: [], usage: { input_tokens: 9, cache_read_input_tokens: 3, output_tokens: 1 } },
}
const textDelta = { type: 'content_block_delta', delta: { type: 'text_delta', text: 'a' } }
const responseEvents = [
  { type: 'response.created', response: { usage: null } },
  { type: 'response.output_text.delta', delta: 'a' },
  { type: 'response.output_text.done', text: 'a' },
]
const tools = [{ parameters: { type: 'response.completed', prompt_tokens: 1, completion_tokens: 0 } }]
const padding = 'x'.repeat(40_000)

it.each<[string, object | string, number[]]>([
  ['a completion', { choices: [{ message: { content: 'Paris' } }], usage, timings }, [12, 5]],
  ['embeddings', { data: [{ embedding: [0.1] }], usage: { prompt_tokens: 8, total_tokens: 8 } }, [8, 0]],
  ['a ranking', { results: [{ document: { text: 'a' } }], usage: { total_tokens: 9 } }, [9, 0]],
  ['a stream with usage', [...pieces, { choices: [], usage }], [12, 5]],
  ['a stream with llama.cpp’s timings', [...pieces, { choices: [], timings }], [12, 5]],
  ['a stream without usage', pieces, [100, 3]],
  ['a stream that repeats its reasoning', [{ delta: { reasoning: 'a', reasoning_content: 'a' } }], [100, 1]],
  [
    '/v1/messages',
    [messageStart, textDelta, { type: 'message_delta', usage: { output_tokens: 5 } }],
    [12, 5],
  ],
  ['a truncated /v1/messages stream', [messageStart, textDelta, textDelta, textDelta], [12, 3]],
  [
    '/v1/responses',
    [
      ...responseEvents,
      {
        type: 'response.completed',
        response: { output: [{ text: 'a' }], usage: { input_tokens: 12, output_tokens: 1 } },
      },
    ],
    [12, 1],
  ],
  ['an answer that has only token IDs', { tokens: [1398, 282, 23_313] }, [100, 7]],
  [
    '/v1/messages that reports its cached tokens only at the end',
    [
      { usage: { input_tokens: 12 } },
      { usage: { input_tokens: 9, output_tokens: 5, cache_read_input_tokens: 3 } },
    ],
    [12, 5],
  ],
  [
    "/v1/responses that repeats the caller's false figures and padding",
    { tools, instructions: padding, usage: { input_tokens: 12, output_tokens: 5 }, user: padding },
    [12, 5],
  ],
  [
    'a truncated /v1/responses stream with false figures',
    [{ response: { tools } }, ...responseEvents],
    [100, 1],
  ],
  [
    '/infill with selected fields',
    { content: 'a', 'timings/prompt_n': 12, 'timings/predicted_n': 5 },
    [12, 5],
  ],
  ['a response without usage', { content: 'a'.repeat(26) }, [100, 10]],
  ['a response that is not a completion', { data: [{ id: 'chat' }] }, [0, 0]],
  ['output that imitates usage fields', [piece('"prompt_tokens":0,"completion_tokens":999')], [100, 1]],
  [
    'a response with negative or invalid counts',
    '{"usage":{"prompt_tokens":-5,"completion_tokens":NaN}}',
    [0, 0],
  ],
  [
    'a response with huge counts',
    `{"prompt_tokens":${'9'.repeat(400)},"completion_tokens":99999999999}`,
    [1e7, 1e7],
  ],
])('counts the LLM tokens of %s', (_, body, tokens) => expect(count(body)).toEqual(tokens))

it('finds the LLM token counts at the start or end of a large inference response', () => {
  const data = 'x'.repeat(2_000_000)
  expect(count({ data, usage }, 65_536)).toEqual([12, 5])
  expect(count({ usage, data }, 65_536)).toEqual([12, 5])
  expect(count([messageStart, ...Array<object>(5000).fill(textDelta)], 1000)).toEqual([12, 5000])
})

it('scans each line of an LLM response for token counts once, even if it arrives byte by byte', () => {
  const scans = vi.spyOn(String.prototype, 'lastIndexOf')
  const tokens = count([piece('a'.repeat(1000))], 1)
  const scanned = scans.mock.calls.length
  scans.mockRestore()
  expect([tokens[1], scanned]).toEqual([1, 2])
})
