import type { Event } from '../api/objects.ts'

/** Does every word of `text` stand in what is given, case ignored? A text without words finds all. */
export function wordSearch(text: string): (...parts: readonly string[]) => boolean {
  const words = text.toLowerCase().split(/\s+/).filter(Boolean)
  return (...parts) => {
    if (!words.length) return true
    const hay = parts.join('\n').toLowerCase()
    return words.every((word) => hay.includes(word))
  }
}

type SearchedEvent = Pick<Event, 'code' | 'subject' | 'message' | 'reason' | 'actor'>

/** Events are found by what they say, their code, what they are about and who did it. */
export function eventSearch(text: string): (event: SearchedEvent) => boolean {
  const found = wordSearch(text)
  return ({ code, subject, message, reason, actor }) =>
    found(message, code, subject.id, actor, reason?.message ?? '')
}
