/** Drops the sentences that name a CLI command or an option. Use it only where a button or a field does the same. */
export const withoutCommands = (text: string): string =>
  text
    .split(/(?<=[.?] (?=\p{Lu})|。)/u)
    .filter((part) => !/`submarine |(^|[\s`])--[a-z ]/.test(part))
    .join('')
    .trim()
