import type { UsageRow } from '../../../contract/cluster/queues.ts'
import { t } from '../../messages/queue.ts'
import { locale } from '../../messages/language.ts'
import { timeLimit, unknown } from '../../ui/format.ts'

/** The groupings of the usage report, each with its key columns. */
export const groups = {
  user: ['user'],
  team: ['team'],
  workload: ['workload', 'user'],
  endpoint: ['endpoint', 'user'],
  day: ['day'],
} as const satisfies Record<string, readonly (keyof UsageRow)[]>
export type Group = keyof typeof groups

/** Returns a unique key for a row. Workloads of different users can have the same name. */
export const keyOf = ({ day, user, team, workload, endpoint }: UsageRow): string =>
  JSON.stringify([day, user, team, workload, endpoint])

/** Returns the text of a key column, with a placeholder for a missing team or workload. */
export const partOf = (row: UsageRow, part: (typeof groups)[Group][number]): string =>
  row[part] ?? (part === 'team' ? t.withoutTeam : t.earlier)

/** The number of months that the user can choose from. */
const shown = 24

/** Lists the last 24 months (UTC) in the form `2026-03`, newest first. */
export function monthsUntil(now: number): string[] {
  const today = new Date(now)
  return Array.from({ length: shown }, (_, back) =>
    new Date(Date.UTC(today.getUTCFullYear(), today.getUTCMonth() - back)).toISOString().slice(0, 7),
  )
}

/** Returns the first and last day of a month as ISO dates. The current month ends today. */
export function daysOf(month: string, now: number): { from: string; to: string } {
  const [year = 0, number = 0] = month.split('-').map(Number)
  const last = new Date(Math.min(Date.UTC(year, number, 0), now))
  return { from: `${month}-01`, to: last.toISOString().slice(0, 10) }
}

export const monthName = (month: string): string =>
  new Intl.DateTimeFormat(locale, { month: 'long', year: 'numeric', timeZone: 'UTC' }).format(new Date(month))

export const shortMonth = (month: string): string =>
  new Intl.DateTimeFormat(locale, { month: 'short', timeZone: 'UTC' }).format(new Date(month))

/** Formats a waiting time. Null means that none was recorded. */
export const waitText = (seconds: number | null): string =>
  seconds === null ? unknown : timeLimit(seconds < 60 ? Math.round(seconds) : 60 * Math.round(seconds / 60))

/** Returns the figures of at least 12 of the `months` (newest first), from the first one with usage, oldest first. */
export function chartMonths(months: readonly string[], rows: readonly UsageRow[]) {
  const byMonth = new Map(rows.map((row) => [row.month, row]))
  const count = Math.max(12, months.findLastIndex((month) => byMonth.has(month)) + 1)
  return months
    .slice(0, count)
    .toReversed()
    .map((month) => {
      const {
        gpu_hours = 0,
        gpu_starts = 0,
        mean_wait_seconds = null,
        max_wait_seconds = null,
      } = byMonth.get(month) ?? {}
      return {
        month,
        hours: gpu_hours,
        starts: gpu_starts,
        wait: mean_wait_seconds,
        maxWait: max_wait_seconds,
      }
    })
}
