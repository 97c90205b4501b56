import { type Localizable, localized } from '../messages/localized.ts'

/** Returns a text as a sentence: localized, capitalized, and with a final full stop. */
export function sentence(source: string | Localizable): string {
  const text = typeof source === 'string' ? source : localized(source)
  const capital = text.charAt(0).toUpperCase() + text.slice(1)
  if (/[.!?…。！？]$/.test(capital)) return capital
  return capital + (/\p{Script=Han}/u.test(capital) ? '。' : '.')
}
