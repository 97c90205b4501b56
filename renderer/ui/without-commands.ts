import { fieldNames, t } from '../messages/remedies.ts'

/** Drops the sentences that name a CLI command or an option. Use it only where a button or a field does the same. */
export const withoutCommands = (text: string): string =>
  text
    .split(/(?<=[.?] (?=\p{Lu})|。)/u)
    .filter((part) => !/`submarine |(^|[\s`])--[a-z ]/.test(part))
    .join('')
    .trim()

/** Names the field instead of each option that the forms of experiments, sessions and endpoints have a field for. */
export const withFieldNames = (text: string): string =>
  text
    .replace(/(?:then )?set HF_TOKEN or run `hf auth login`/, t.enterToken)
    .replaceAll(/`--([a-z-]+)[^`]*`|--([a-z-]+)(?: [A-Z]{3,})?/g, (all, quoted?: string, bare = '') => {
      const option = (quoted ?? bare) as keyof typeof fieldNames
      return Object.hasOwn(fieldNames, option) ? `“${fieldNames[option]}”` : all
    })

/** Rewords the advice of an error for those forms. */
export const inFormWords = (text: string): string => withoutCommands(withFieldNames(text))
