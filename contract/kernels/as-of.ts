// The date as of which packages are resolved.
import { z } from 'zod'

const Day = z.iso.date()
const Moment = z.iso.datetime({ offset: true })

export const AsOf = z
  .string('expected a date such as 2023-11-01')
  .max(40)
  .refine(
    (text) => text === 'commit' || Day.safeParse(text).success || Moment.safeParse(text).success,
    'expected a date such as 2023-11-01, a time such as 2023-11-01T12:00:00Z, or "commit"',
  )

/** Returns a valid date or time as an RFC 3339 time in UTC, in whole seconds. A date means the end of that day in UTC. */
export const asOfTime = (text: string): string =>
  text.includes('T') ? `${new Date(text).toISOString().slice(0, 19)}Z` : `${text}T23:59:59Z`
