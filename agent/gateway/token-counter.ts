export interface Tokens {
  readonly prompt: number
  readonly completion: number
}

/** How much of the start and of the end of a response is retained. A replica can send a body of any size. */
const windowBytes = 16 * 1024
/** No figure of one response counts for more than this. */
const maxTokens = 10_000_000
/** A request can contain encoded images, whose size says little about their tokens. */
const maxEstimatedPrompt = 32_768
/** The rule of thumb for English text. */
const bytesPerToken = 4

// Model output cannot imitate these fields, because quotes inside a JSON string are escaped.
const figureField =
  /"((?:prompt|completion|input|output|total|cache_read_input)_tokens|(?:prompt|cache|predicted)_n)": ?(\d+)/g
const contentLine = /"(?:content|reasoning(?:_content)?|text|thinking|arguments|partial_json)": ?"[^"].*/g
/** The last events of /v1/responses repeat the content, so only its deltas count. */
const deltaLine = /"delta": ?"[^"].*/g

/**
 * Counts the tokens of one response of OpenAI's API or of Anthropic's /v1/messages, in bounded memory. It prefers the
 * figures in `usage` and in llama.cpp's `timings`. Each streamed event with content counts as at least one token.
 */
export class TokenCounter {
  readonly #isStream: boolean
  #head = ''
  #tail = ''
  /** The start of the line that the next chunk continues. */
  #line = ''
  #content = contentLine
  #events = 0
  #bytes = 0

  constructor(isStream: boolean) {
    this.#isStream = isStream
  }

  add(chunk: Buffer): void {
    const text = chunk.toString('latin1')
    this.#bytes += chunk.length
    if (this.#head.length < windowBytes) this.#head += text
    else this.#tail += text
    if (this.#tail.length > 2 * windowBytes) this.#tail = this.#tail.slice(-windowBytes)
    if (!this.#isStream) return
    // A replica that sends single bytes must not make each of them cost a scan of the line.
    if (!text.includes('\n')) {
      this.#line += text.slice(0, windowBytes - this.#line.length)
      return
    }
    const lines = this.#line + text
    const end = lines.lastIndexOf('\n') + 1
    if (lines.includes('"response.created"')) this.#content = deltaLine
    this.#events += lines.slice(0, end).match(this.#content)?.length ?? 0
    this.#line = lines.slice(end, end + windowBytes)
  }

  /** Returns whole numbers from 0 to ten million. Content without figures is estimated from the sizes. */
  total(requestBytes: number): Tokens {
    const text = this.#head + this.#tail
    const last = new Map<string | undefined, number>()
    for (const [, name, digits] of text.matchAll(figureField)) last.set(name, Number(digits))
    // These two formats report the cached part of the prompt separately.
    const sum = (name: string, cached: string) =>
      last.has(name) ? (last.get(name) ?? 0) + (last.get(cached) ?? 0) : undefined
    const completion = last.get('completion_tokens') ?? last.get('output_tokens') ?? last.get('predicted_n')
    const prompt =
      last.get('prompt_tokens') ??
      sum('input_tokens', 'cache_read_input_tokens') ??
      sum('prompt_n', 'cache_n') ??
      // A reranker may report only the total.
      (completion === undefined ? last.get('total_tokens') : undefined)
    const estimate = (bytes: number) =>
      this.#events || text.search(contentLine) >= 0 ? Math.ceil(bytes / bytesPerToken) : 0
    const written = completion ?? (this.#isStream || last.size ? 0 : estimate(this.#bytes))
    return {
      prompt: Math.min(maxTokens, prompt ?? Math.min(maxEstimatedPrompt, estimate(requestBytes))),
      completion: Math.min(maxTokens, Math.max(written, this.#events)),
    }
  }
}
