import { InvalidArgumentError } from 'commander'
import { UsageError } from '../failure.ts'

// For verbs that change only what is given of a thing.

export type Bound = number | 'none'

/** Reads an option that sets a bound, or takes it away. */
export const boundOr =
  <T>(read: (text: string) => T | { error: string }) =>
  (text: string): T | 'none' => {
    // Commander takes null for an option without a value.
    if (text === 'none') return text
    const value = read(text)
    if (typeof value === 'object' && value !== null && 'error' in value)
      throw new InvalidArgumentError(`${value.error}, or none.`)
    return value
  }

/** As the API takes it. */
export const bound = (value: Bound | undefined) => (value === 'none' ? null : value)

export const given = <T extends object>(fields: T): Partial<{ [K in keyof T]: Exclude<T[K], undefined> }> =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as never

export const nothingToChange = () =>
  new UsageError('nothing to change', 'Give at least one option; see --help.')
