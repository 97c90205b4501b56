/** Returns the script of an `sh -c` command, or undefined for other commands. */
export const scriptOf = ([shell, option, script, ...more]: readonly string[]): string | undefined =>
  shell === '/bin/sh' && option === '-c' && !more.length ? script : undefined

const withArguments = 'submarine-script'

/** Returns the command for a script with `args` appended to its last line. */
export const scriptWith = (script: string, args: readonly string[]): string[] => [
  '/bin/sh',
  '-c',
  `${script.trim()} "$@"`,
  withArguments,
  ...args,
]

/** Whether a stored command was given as text. */
export const isScript = (command: readonly string[]): boolean =>
  scriptOf(command[3] === withArguments ? command.slice(0, 3) : command) !== undefined

/** Returns a list in a form that is not taken for text. The added word is the shell's $0, and has its default value. */
export const asList = (words: string[]): string[] =>
  scriptOf(words) === undefined ? words : [...words, '/bin/sh']

/** Formats a command as a user types it: a script unchanged, and an argument list with shell quoting. */
export function commandText(words: readonly string[]): string {
  const script = scriptOf(words)
  if (script !== undefined) return script
  return words
    .map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
    .join(' ')
}

/** Splits text into words by a shell's rules for quotes, and expands nothing. A quote that is not closed is kept. */
export function splitWords(text: string): string[] {
  // Scripts are split word by word, and most words have no quotes.
  if (!/['"\\]/.test(text)) return text.match(/\S+/g) ?? []
  const quoted = /'([^']*)'|"((?:\\.|[^"\\])*)"|\\(.)/gs
  const unquote = (_: string, single?: string, double?: string, escaped = '') =>
    single ?? double?.replace(/\\(["\\$`])/g, '$1') ?? escaped
  const words = text.match(new RegExp(`(?:${quoted.source}|\\S)+`, 'gs')) ?? []
  return words.map((word) => word.replace(quoted, unquote))
}
