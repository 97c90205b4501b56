/** Returns the script of an `sh -c` command, or undefined for other commands. */
export const scriptOf = ([shell, option, script, ...more]: readonly string[]): string | undefined =>
  shell === '/bin/sh' && option === '-c' && !more.length ? script : undefined

/** Formats a command as a user types it: a script unchanged, and an argument list with shell quoting. */
export function commandText(words: readonly string[]): string {
  const script = scriptOf(words)
  if (script !== undefined) return script
  return words
    .map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
    .join(' ')
}
