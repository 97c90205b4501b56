import { InvalidArgumentError } from 'commander'
import { UsageError } from '../failure.ts'

// Support for commands that update only the fields that are specified.

export type Limit = number | 'none'

/** Returns a parser for an option that sets a limit, or removes it with `none`. */
export const limitOption =
  <T>(read: (text: string) => T | { error: string }) =>
  (text: string): T | 'none' => {
    // Commander takes null for an option without a value.
    if (text === 'none') return text
    const value = read(text)
    if (typeof value === 'object' && value !== null && 'error' in value)
      throw new InvalidArgumentError(`${value.error}, or none.`)
    return value
  }

/** Converts a limit to the API's form, in which null removes it. */
export const limitOrNull = (value: Limit | undefined) => (value === 'none' ? null : value)

export const definedFields = <T extends object>(
  fields: T,
): Partial<{ [K in keyof T]: Exclude<T[K], undefined> }> =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as never

export const nothingToChange = () =>
  new UsageError('Nothing to change.', 'Specify at least one option. See --help.')
