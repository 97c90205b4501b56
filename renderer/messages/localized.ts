import type { Language, Message } from '../../contract/messages/catalog.ts'
import { language } from './language.ts'

/** A sentence of the API: in English, and as a key and arguments. */
export interface Localizable {
  readonly message?: string | null | undefined
  readonly text?: Message | null | undefined
}

let render: ((text: Message, language: Language) => string) | undefined

/** Loads the templates of the cluster's messages. English needs none, because the API sends it. */
export async function loadClusterMessages(): Promise<void> {
  if (language !== 'en') ({ render } = await import('../../contract/messages/cluster.ts'))
}

/** Returns a sentence of the API in the console's language, or in English if its key is not known. */
export function localized({ message, text }: Localizable): string {
  const rendered = text && render?.(text, language)
  return rendered && rendered !== text?.key ? rendered : (message ?? '')
}

/** Pairs a list of English sentences with their keys and arguments. */
export const paired = (messages: readonly string[] = [], texts: readonly Message[] = []): Localizable[] =>
  messages.map((message, at) => ({ message, text: texts[at] }))
