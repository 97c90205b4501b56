import { fieldNames } from '../messages/remedies.ts'

/** Drops the sentences that name a CLI command or an option. Use it only where a button or a field does the same. */
export const withoutCommands = (text: string): string =>
  text
    .split(/(?<=[.?] (?=\p{Lu})|。)/u)
    .filter((part) => !/`submarine |(^|[\s`])--[a-z ]/.test(part))
    .join('')
    .trim()

/** Rewords the advice of an error for the forms of experiments, sessions and endpoints, which have a field for most options. */
export const inFormWords = (text: string): string =>
  withoutCommands(
    text.replaceAll(/`?--([a-z-]+)(?: [A-Z]{3,})?`?/g, (all, option: string) =>
      Object.hasOwn(fieldNames, option) ? `“${fieldNames[option as keyof typeof fieldNames]}”` : all,
    ),
  )
