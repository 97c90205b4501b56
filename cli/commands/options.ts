import { InvalidArgumentError } from 'commander'
import { parseDuration } from '../../contract/grammar/duration.ts'
import { parseSize } from '../../contract/grammar/bytes.ts'
import { isHostPort } from '../../client/address.ts'

// Parsers for option values. Commander turns their errors into usage errors that name the option.

/** Converts a parser that returns `{ error }` to one that throws. */
export const reader =
  <T>(parse: (text: string) => T) =>
  (text: string) => {
    const value = parse(text)
    if (typeof value === 'object' && value !== null && 'error' in value)
      throw new InvalidArgumentError(`${String(value.error)}.`)
    return value as Exclude<T, { error: string }>
  }

export const bytesOption = reader(parseSize)
export const durationOption = reader(parseDuration)

/** Parses a grace period, from 0 to 1 hour, into seconds. */
export function graceOption(text: string): number {
  const seconds = /^0+\s*(s|secs?|seconds?)?$/.test(text) ? 0 : durationOption(text)
  if (seconds <= 3600) return seconds
  throw new InvalidArgumentError('expected at most 1h.')
}

/** Returns a case-insensitive parser for one of the given values. */
export const oneOf = (all: readonly string[]) =>
  reader(
    (text) =>
      all.find((one) => one.toLowerCase() === text.toLowerCase()) ?? {
        error: `expected one of ${all.join(', ')}`,
      },
  )

export const hostPortOption = reader((text) =>
  isHostPort(text) ? text : { error: `expected HOST:PORT, not ${JSON.stringify(text)}` },
)

export const integerOption = (from: number, to: number) =>
  reader((text) => {
    const value = Number(text)
    return /^\d{1,15}$/.test(text) && value >= from && value <= to
      ? value
      : { error: `expected a whole number from ${from} to ${to}` }
  })

/** Parses a repeatable `KEY=VALUE` option. An empty value becomes null, which removes the tag. */
export const tagOption = (
  text: string,
  before: [string, string | null][] | undefined,
): [string, string | null][] => {
  const at = text.indexOf('=')
  if (at < 1) throw new InvalidArgumentError('expected KEY=VALUE, or KEY= to remove the tag.')
  return [...(before ?? []), [text.slice(0, at), text.slice(at + 1) || null]]
}

/** Parses a repeatable `user:NAME` or `team:NAME` option. */
export const sharedWith = (who: string, before: string[] | undefined): string[] => {
  if (!/^(user|team):./.test(who))
    throw new InvalidArgumentError(`expected user:NAME or team:NAME, such as user:${who}.`)
  return repeated(who, before)
}

/** Collects the values of a repeatable option. */
export const repeated = (text: string, before: string[] | undefined): string[] => [...(before ?? []), text]

/** Like `repeated`, but first validates each value with `parse`. */
export const repeatedValid = (parse: (text: string) => object) => (text: string, before?: string[]) => {
  reader(parse)(text)
  return repeated(text, before)
}
