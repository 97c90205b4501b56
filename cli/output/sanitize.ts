/** Colours and the like: `ESC [ 31 m`. */
const colour = '\\u001b\\[[0-9;:]*m'
/** A leading carriage return, which progress lines use. */
const restart = '^\\r'
/** Control characters that can move the cursor, ring the bell, set the title or clipboard, or change the text direction. */
const misleading =
  '[\\u0000-\\u0008\\u000b-\\u001f\\u007f-\\u009f\\u061c\\u200e\\u200f\\u2028-\\u202e\\u2066-\\u2069]'
const controlSequences = new RegExp(`(${colour}|${restart}|\\r(?=\\n))|${misleading}`, 'g')

/**
 * Makes untrusted text safe for a terminal: replaces control characters, except colours and line endings, with
 * spaces.
 */
export const sanitize = (text: string): string =>
  text.replaceAll(controlSequences, (_, allowed: string | undefined) => allowed ?? ' ')
