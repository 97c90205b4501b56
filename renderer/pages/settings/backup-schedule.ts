import { t } from '../../messages/backup.ts'
import { locale } from '../../messages/language.ts'

/** Returns the name of a day of the week as cron counts them, from Sunday as 0. */
const dayName = (day: number) => new Date(2023, 0, 1 + day).toLocaleDateString(locale, { weekday: 'long' })

/** The choices for repeating a backup. Each key is cron's day of the week, or '' for a single backup. */
export const repeats = [
  ['*', t.daily],
  ...[1, 2, 3, 4, 5, 6, 0].map((day) => [String(day), t.weekly(dayName(day))] as const),
  ['', t.once],
] as const

/** `time` is HH:MM. */
export const cronOf = (repeat: string, time: string): string | undefined =>
  repeat ? `${Number(time.slice(3, 5))} ${Number(time.slice(0, 2))} * * ${repeat}` : undefined

/** Puts a daily or weekly schedule into words. Any other is returned as it is. */
export function scheduleText(cron: string): string {
  const [, minute = '', hour = '', day] = /^(\d+) (\d+) \* \* ([*0-6])$/.exec(cron) ?? []
  const title = repeats.find(([key]) => key === day)?.[1]
  return title ? `${title}, ${hour.padStart(2, '0')}:${minute.padStart(2, '0')}` : cron
}
