export interface Tokens {
  readonly prompt: number
  readonly completion: number
}

/** A response is scanned in windows of about this size. A replica can send a body of any size. */
const windowBytes = 16 * 1024
/** Windows overlap by more than the size of a `usage` object. */
const overlapBytes = 1024
/** No figure of one response counts for more than this. */
const maxTokens = 10_000_000
/** A request can contain encoded images, whose size says little about their tokens. */
const maxEstimatedPrompt = 32_768
/** The rule of thumb for English text. */
const bytesPerToken = 4

/** llama.cpp's `response_fields` turns nested names into paths. */
const figureField =
  /"(?:timings\/)?((?:prompt|completion|input|output|total|cache_(?:read|creation)_input)_tokens|(?:prompt|cache|predicted)_n)": ?(\d+)/g
/** The tokens that each field counts, and the fields that report the cached part of the prompt separately. */
const meanings: Record<string, readonly [keyof Tokens | 'total', ...string[]]> = {
  prompt_tokens: ['prompt'],
  input_tokens: ['prompt', 'cache_read_input_tokens', 'cache_creation_input_tokens'],
  prompt_n: ['prompt', 'cache_n'],
  completion_tokens: ['completion'],
  output_tokens: ['completion'],
  predicted_n: ['completion'],
  total_tokens: ['total'],
}
/** These routes only count or convert tokens. The URL is not decoded, so any other spelling of a path is charged. */
export const freeRoute = /^\/((de)?tokenize|v1\/(messages\/count|responses\/input)_tokens)(\?|$)/
/** With `response_fields`, llama.cpp can return an answer as tokens alone, without any figures. */
const tokenField = /"tokens": ?\[\d|"completion_probabilities"/
const contentLine = /"(?:content|reasoning(?:_content)?|text|thinking|arguments|partial_json)": ?"[^"].*/g
/** The last events of /v1/responses repeat the content, so only its deltas count. */
const deltaLine = /"delta": ?"[^"].*/g
const lastEvent = /\n(?:event: ?|data: ?\{"type": ?")response\.(?:completed|incomplete)/

/**
 * Counts the tokens of one response of OpenAI's API or of Anthropic's /v1/messages, in bounded memory. It prefers the
 * figures in `usage` and in llama.cpp's `timings`. Each streamed event with content counts as at least one token.
 *
 * The largest figure counts, because a caller can add false ones: /v1/responses repeats the request's tools as JSON.
 */
export class TokenCounter {
  readonly #isStream: boolean
  readonly #reported: { prompt?: number; completion?: number; total?: number } = {}
  #window = ''
  #hasContent = false
  /** Whether the last event of a /v1/responses stream has begun. No earlier event has true figures. */
  #hasLastEvent = false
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
    this.#window += text
    if (this.#window.length > windowBytes) this.#scan()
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
    this.#scan()
    const { prompt, completion, total } =
      this.#content === deltaLine && !this.#hasLastEvent ? {} : this.#reported
    const estimate = (bytes: number) =>
      this.#events || this.#hasContent ? Math.ceil(bytes / bytesPerToken) : 0
    // A reranker may report only the total, and repeats its documents.
    const read = prompt || (completion === undefined ? total : undefined)
    const written = completion ?? (this.#isStream || total ? 0 : estimate(this.#bytes))
    return {
      prompt: Math.min(maxTokens, read || Math.min(maxEstimatedPrompt, estimate(requestBytes))),
      completion: Math.min(maxTokens, Math.max(written, this.#events)),
    }
  }

  #scan(): void {
    const text = this.#window
    this.#window = text.slice(-overlapBytes)
    this.#hasContent ||= text.search(contentLine) >= 0 || tokenField.test(text)
    this.#hasLastEvent ||= this.#content === deltaLine && lastEvent.test(text)
    const figures = new Map<string | undefined, number>()
    let objectEnd = 0
    for (const { 1: name, 2: digits, index } of text.matchAll(figureField)) {
      if (index >= objectEnd) {
        this.#record(figures)
        figures.clear()
        objectEnd = text.indexOf('}', index) + 1 || text.length
      }
      figures.set(name, Number(digits))
    }
    this.#record(figures)
  }

  /** Takes the figures of one JSON object. */
  #record(figures: ReadonlyMap<string | undefined, number>): void {
    for (const [name, value] of figures) {
      const [kind, ...cached] = meanings[name ?? ''] ?? []
      const sum = cached.reduce((all, part) => all + (figures.get(part) ?? 0), value)
      if (kind) this.#reported[kind] = Math.max(this.#reported[kind] ?? 0, sum)
    }
  }
}
