import { Cron } from 'croner'
import { invalidField } from '../../contract/index.ts'
import type { Schedule } from '../../contract/kinds/schedule.ts'

/** Returns the first tick after `now` (ms), or null if there is none. Throws ProblemError `invalid_request`. */
export function nextRun(
  { cron, time_zone }: Pick<Schedule, 'cron' | 'time_zone'>,
  now: number,
): string | null {
  try {
    Intl.DateTimeFormat('en', { timeZone: time_zone })
  } catch {
    throw invalidField('/time_zone', 'expected a time zone such as UTC or Europe/Berlin')
  }
  try {
    const ticks = new Cron(cron, { timezone: time_zone })
    let next = ticks.nextRun(new Date(now))
    // In the hour that repeats when summer time ends, the next local time can be in the past.
    if (next && next.getTime() <= now)
      next = ticks.nextRuns(121, next).find((one) => one.getTime() > now) ?? null
    return next?.toISOString() ?? null
  } catch (error) {
    throw invalidField(
      '/cron',
      `invalid cron expression (${(error as Error).message.replace(/^Cron\w*: /, '')})`,
    )
  }
}
