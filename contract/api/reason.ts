import { z } from 'zod'
import type { Message } from '../messages/catalog.ts'

/** A sentence as a key and arguments, from which a client can render it in another language. */
export const MessageSchema = z
  .object({ key: z.string(), args: z.record(z.string(), z.unknown()).optional() })
  .meta({ id: 'Message' }) as z.ZodType<Message, Message>

/** Why something is in its state: a stable code and an English sentence. */
export const Reason = z
  .object({ code: z.string(), message: z.string(), text: MessageSchema.optional() })
  .meta({ id: 'Reason' })
export type Reason = z.infer<typeof Reason>

/** A reason as it is stored and replicated: without a rendered sentence. */
export const StoredReason = z.object({ code: z.string(), text: MessageSchema })
export type StoredReason = z.infer<typeof StoredReason>

/** The messages behind a list of English sentences, in the same order. */
export const Texts = z.array(MessageSchema).optional().describe('The same sentences as keys and arguments.')
