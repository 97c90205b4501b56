// Tells a training's settings from its length and its bookkeeping, which change when it is continued.
import { spellingOf } from './spelling.ts'

const length =
  /(^|[./])((n|num|max|total|train|training)[-_]?)*(epochs?|steps?|iters?|iterations|timesteps|updates)$/i
const bookkeeping =
  /resum|checkpoint|ckpt|(^|[-_./])((start|last|initial|current|global)[-_](epoch|step|iter)|(out|output|log|logging|save|run|work)[-_]?(dir|path|name|id)|(start[-_]?)?time(stamp)?|date|host(name)?|device)$/i

export const isLength = (key: string): boolean => length.test(key)
export const isSetting = (key: string): boolean => !length.test(key) && !bookkeeping.test(key)

/** In reinforcement learning, this is the length, and `n_steps` or `n_epochs` are settings. */
export const isTotalLength = (key: string): boolean => /(^|[._/])total[-_]?timesteps$/i.test(key)

export const changesSetting = (key: string, before: string, after: string): boolean =>
  isSetting(key) && spellingOf(before) !== spellingOf(after)

/** Splits a command into its options for the length, and the words that may be settings. */
export function partsOfCommand(command: readonly string[]): { length: string; settings: string } {
  const parts = { length: '', settings: '' }
  const words = command.join(' ').trim().split(/\s+/)
  for (let at = 0; at < words.length; at++) {
    // An option is `--KEY VALUE`, `--KEY=VALUE` or `KEY=VALUE`.
    const [word = '', next = '-'] = words.slice(at, at + 2)
    const takesNext = word.startsWith('-') && !word.includes('=') && !next.startsWith('-')
    const text = takesNext ? `${word}=${next}` : word
    const key = /^[-+]{0,2}([^=]*)/.exec(text)?.[1] ?? ''
    if (key === text || isSetting(key)) parts.settings += `${text} `
    else if (isLength(key)) parts.length += `${text} `
    if (takesNext) at++
  }
  return parts
}
