import type { Command } from './commands.ts'

/** Maximum number of results. */
const most = 40

/** Returns the commands that match every word of `text`, best match first. Recently used commands win ties. */
export function find(
  commands: readonly Command[],
  text: string,
  recent: readonly string[],
): readonly Command[] {
  const words = text.toLowerCase().split(/\s+/).filter(Boolean)
  const age = new Map(recent.map((key, at) => [key, at]))
  const found = commands.flatMap((command, at) => {
    const far = distance(command, words)
    return far === undefined ? [] : [{ command, far, at, age: age.get(command.key) ?? Infinity }]
  })
  return found
    .sort((a, b) => a.far - b.far || (a.age === b.age ? a.at - b.at : a.age - b.age))
    .slice(0, most)
    .map(({ command }) => command)
}

/** Scores a match: 0 for word prefixes in the title, more for substrings and keywords, and undefined for no match. */
function distance({ title, also = '' }: Command, words: readonly string[]): number | undefined {
  const name = title.toLowerCase()
  const others = also.toLowerCase()
  let far = 0
  for (const word of words) {
    const at = name.indexOf(word)
    if (at < 0 && !others.includes(word)) return undefined
    far += at < 0 ? 2 : at === 0 || /[\s\-_./]/.test(name.charAt(at - 1)) ? 0 : 1
  }
  return far
}
