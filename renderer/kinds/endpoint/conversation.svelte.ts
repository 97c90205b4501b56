import { createParser } from 'eventsource-parser'
import { chatContent, readChatPart } from '../../../contract/serving/chat.ts'
import { t } from '../../messages/endpoints.ts'
import type { EndpointCall } from './call.svelte.ts'
import { type ChatImage, chatImage, maxImages } from './chat-images.ts'
import { parseJson } from './form.ts'

export interface Question {
  prompt: string
  images: ChatImage[]
}

export interface Exchange extends Question {
  answer: string
  reasoning: string
  isTruncated: boolean
}

/** An answer with its reasoning is stopped after this many characters, because an endless one would freeze the page. */
const maxAnswerLength = 1_000_000

/** The messages of a chat with an endpoint, and the question that the user is writing. */
export class Conversation {
  exchanges = $state<Exchange[]>([])
  draft = $state<Question>({ prompt: '', images: [] })
  /** The server's error message for the last question. */
  failure = $state<string>()
  imageError = $state<string>()
  #attaching = Promise.resolve()
  readonly #call: EndpointCall

  constructor(call: EndpointCall) {
    this.#call = call
  }

  attach(files: Iterable<File>): void {
    this.imageError = undefined
    for (const file of files) this.#attaching = this.#attaching.then(() => this.#attachOne(file))
  }

  async #attachOne(file: File): Promise<void> {
    const count = [...this.exchanges, this.draft].flatMap(({ images }) => images).length
    try {
      if (count < maxImages) this.draft.images.push(await chatImage(file))
      else this.imageError = t.tooManyImages(maxImages)
    } catch {
      this.imageError = t.unreadableImage(file.name)
    }
  }

  /** Sends the draft. Resolves when the answer has ended, has failed or was stopped. */
  async send(model: string): Promise<void> {
    await this.#attaching
    const call = this.#call
    const { prompt, images } = this.draft
    if (call.running || !(prompt.trim() || images.length)) return
    const body = new Blob([JSON.stringify({ model, messages: this.#messages(), stream: true })])
    this.exchanges.push({ prompt, images, answer: '', reasoning: '', isTruncated: false })
    const exchange = this.exchanges.at(-1) as Exchange
    this.draft = { prompt: '', images: [] }
    this.failure = this.imageError = undefined
    const parser = createParser({ onEvent: ({ data }) => this.#read(exchange, data) })
    const request = { path: '/v1/chat/completions', contentType: 'application/json', body }
    await call.upload(model, request, (text) => parser.feed(text))
    // Errors, and the answers of servers that cannot stream, are one JSON document.
    this.#read(exchange, call.text)
    if (call.status && call.status >= 400) this.failure ??= call.text.slice(0, 1000)
    if (exchange.answer) return
    if (!exchange.reasoning && !exchange.isTruncated) this.exchanges.pop()
    // The question returns to the form, for another try.
    this.draft.prompt ||= prompt
    this.draft.images.unshift(...exchange.images.splice(0))
  }

  /** Chat templates refuse an empty answer, and earlier reasoning would only fill the context. */
  #messages(): object[] {
    const asked = ({ prompt, images }: Question) => ({
      role: 'user',
      content: chatContent(
        prompt,
        images.map(({ url }) => url),
      ),
    })
    const answered = this.exchanges.filter(({ answer }) => answer)
    return [
      ...answered.flatMap((one) => [asked(one), { role: 'assistant', content: one.answer }]),
      asked(this.draft),
    ]
  }

  #read(exchange: Exchange, json: string): void {
    const { content, reasoning, isTruncated, error } = readChatPart(parseJson(json))
    exchange.answer += exchange.answer ? content : content.trimStart()
    exchange.reasoning += exchange.reasoning ? reasoning : reasoning.trimStart()
    const isEndless = exchange.answer.length + exchange.reasoning.length > maxAnswerLength
    if (isEndless) this.#call.stop()
    exchange.isTruncated ||= isTruncated || isEndless
    this.failure ??= error
  }
}
