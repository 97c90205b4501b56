// Writes and reads the messages of OpenAI's chat API, for the CLI and the console.
import { z } from 'zod'
import type { Endpoint } from '../kinds/endpoint.ts'

/** Whether to offer images. Only a user's own server knows what its model takes. */
export const mayTakeImages = ({ vision, model_task }: Pick<Endpoint, 'vision' | 'model_task'>): boolean =>
  vision || model_task === null

/** Returns the `content` of a message. The images are data: URLs. */
export function chatContent(text: string, images: readonly string[]): string | object[] {
  const parts = images.map((url) => ({ type: 'image_url', image_url: { url } }))
  return parts.length ? [...parts, { type: 'text', text }] : text
}

const text = z.string().catch('')
// llama.cpp and Transformers write `reasoning_content`. vLLM writes `reasoning`, and some of its versions write both.
const Message = z.object({ content: text, reasoning_content: text, reasoning: text }).partial().nullish()
const Completion = z.object({
  choices: z
    .array(z.object({ delta: Message, message: Message, finish_reason: z.string().nullish() }))
    .nullish(),
  error: z.union([z.string(), z.object({ message: text }).transform(({ message }) => message)]).nullish(),
})

export interface ChatPart {
  readonly content: string
  readonly reasoning: string
  /** Whether the model stopped at `max_tokens` or at the end of its context. */
  readonly isTruncated: boolean
  readonly error: string | undefined
}

/** Reads a chat completion, or one chunk of its stream. Any other value gives an empty part. */
export function readChatPart(json: unknown): ChatPart {
  const { choices, error } = Completion.safeParse(json).data ?? {}
  const [choice] = choices ?? []
  const { content = '', reasoning_content = '', reasoning = '' } = choice?.delta ?? choice?.message ?? {}
  return {
    content,
    reasoning: reasoning_content || reasoning,
    isTruncated: choice?.finish_reason === 'length',
    error: error ?? undefined,
  }
}
