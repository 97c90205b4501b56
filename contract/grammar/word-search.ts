import type { Event } from '../api/objects.ts'

/** Returns the words of a search, in lower case. */
export const wordsOf = (text: string): string[] => text.toLowerCase().split(/\s+/).filter(Boolean)

/**
 * Returns a case-insensitive test for whether every word of `text` occurs in the given parts. Empty text matches
 * everything.
 */
export function wordSearch(text: string): (...parts: readonly string[]) => boolean {
  const words = wordsOf(text)
  return (...parts) => {
    if (!words.length) return true
    const hay = parts.join('\n').toLowerCase()
    return words.every((word) => hay.includes(word))
  }
}

type SearchedEvent = Pick<Event, 'code' | 'subject' | 'message' | 'reason' | 'actor'>

/** Returns a search over an event's message, code, subject and actor. */
export function eventSearch(text: string): (event: SearchedEvent) => boolean {
  const found = wordSearch(text)
  return ({ code, subject, message, reason, actor }) =>
    found(message, code, subject.id, actor, reason?.message ?? '')
}
