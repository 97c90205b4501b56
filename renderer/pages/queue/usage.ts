import type { UsageRow } from '../../../contract/cluster/queues.ts'
import { t } from '../../messages/queue.ts'
import { locale } from '../../messages/language.ts'

/** What the rows of the report can stand for, each with a column for every part of its name. */
export const groups = {
  user: ['user'],
  team: ['team'],
  workload: ['workload', 'user'],
  day: ['day'],
} as const satisfies Record<string, readonly (keyof UsageRow)[]>
export type Group = keyof typeof groups

/** Two people's workloads may be called alike. */
export const keyOf = ({ day, user, team, workload }: UsageRow): string =>
  JSON.stringify([day, user, team, workload])

/** What has no team stands in a row of its own. */
export const partOf = (row: UsageRow, part: (typeof groups)[Group][number]): string =>
  row[part] ?? (part === 'workload' ? t.earlier : t.withoutTeam)

/** So many months back can be chosen. */
const shown = 24

/** This month, the one before it … as `2026-03`, by the cluster's days (UTC). */
export function monthsUntil(now: number): string[] {
  const today = new Date(now)
  return Array.from({ length: shown }, (_, back) =>
    new Date(Date.UTC(today.getUTCFullYear(), today.getUTCMonth() - back)).toISOString().slice(0, 7),
  )
}

/** Its days, as the API takes them; of this month up to today. */
export function daysOf(month: string, now: number): { from: string; to: string } {
  const [year = 0, number = 0] = month.split('-').map(Number)
  const last = new Date(Math.min(Date.UTC(year, number, 0), now))
  return { from: `${month}-01`, to: last.toISOString().slice(0, 10) }
}

export const monthName = (month: string): string =>
  new Intl.DateTimeFormat(locale, { month: 'long', year: 'numeric', timeZone: 'UTC' }).format(new Date(month))

/** Prices by model as people write them: one MODEL=PRICE on each line. */
export const priceLines = (prices: Readonly<Record<string, number>>): string =>
  Object.entries(prices)
    .map(([model, price]) => `${model}=${price}`)
    .join('\n')

/** The same as the API takes it, or the first line that is none. */
export function modelPrices(lines: string): { prices: Record<string, number> } | { wrong: string } {
  const prices: Record<string, number> = {}
  for (const line of lines.split('\n').map((text) => text.trim())) {
    if (!line) continue
    const [, model, price] = /^(.*\S)\s*=\s*(\d+(?:\.\d+)?)$/.exec(line) ?? []
    if (!model) return { wrong: line }
    prices[model] = Number(price)
  }
  return { prices }
}
