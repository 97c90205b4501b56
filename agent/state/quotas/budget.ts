import type { StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { memoize } from '../core/memoize.ts'
import type { QuotaRow, State, TaskRow } from '../state.ts'
import type { Workload } from '../workloads/queries.ts'
import { allocationsOf } from '../scheduling/allocations.ts'
import { moneyPerSecond, pricesOf } from './prices.ts'
import { quotaOf } from './fair-share.ts'
import { gpusOf, subjectsOf } from './billing.ts'
import { settingOf } from '../settings/config.ts'
import { runningSince } from '../tasks/suspended.ts'

export interface MonthUse {
  readonly gpu_hours: number
  readonly money: number
}

const monthOf = (now: number) => new Date(now).toISOString().slice(0, 7)

const summedMonths = memoize((_: State['ledger']) => new Map<string, Map<string, MonthUse>>())

/** Sums the usage of the ended attempts of one month by subject. */
function totalsOf(ledger: State['ledger'], month: string): Map<string, MonthUse> {
  const known = summedMonths(ledger).get(month)
  if (known) return known
  const totals = new Map<string, MonthUse>()
  for (const row of ledger.values()) {
    if (!row.day.startsWith(month)) continue
    for (const subject of subjectsOf({ owner: row.owner, quota_team: row.team })) {
      const { gpu_hours, money } = totals.get(subject) ?? noUse
      totals.set(subject, { gpu_hours: gpu_hours + row.gpu_seconds / 3600, money: money + row.money })
    }
  }
  summedMonths(ledger).set(month, totals)
  return totals
}

/** Returns the usage of a subject in the calendar month (UTC) of `now`, including running tasks. */
export function monthUseOf(state: State, subject: string, now: number): MonthUse {
  const past = totalsOf(state.ledger, monthOf(now)).get(subject) ?? noUse
  const running = runningThisMonth(state, subject, now)
  return { gpu_hours: past.gpu_hours + running.gpu_hours, money: past.money + running.money }
}

const noUse: MonthUse = { gpu_hours: 0, money: 0 }

/** Caches recent results, because the planner checks thousands of workloads with the same state and time. */
const running = new WeakMap<
  State['tasks'],
  { now: number; nodes: State['nodes']; prices: string; made: Map<string, MonthUse> }
>()
function runningThisMonth(state: State, subject: string, now: number): MonthUse {
  let known = running.get(state.tasks)
  const prices = JSON.stringify(pricesOf(state))
  // Compare every input, so that the cache cannot make members diverge.
  if (known?.now !== now || known.nodes !== state.nodes || known.prices !== prices)
    running.set(state.tasks, (known = { now, nodes: state.nodes, prices, made: new Map() }))
  let use = known.made.get(subject)
  if (!use) known.made.set(subject, (use = useOfRunning(state, subject, now)))
  return use
}

function useOfRunning(state: State, subject: string, now: number): MonthUse {
  const begin = Date.parse(`${monthOf(now)}-01T00:00:00Z`)
  return begunBy(state, subject).reduce((sum, task) => {
    const seconds = Math.max(0, now - Math.max(begin, Date.parse(runningSince(task) ?? ''))) / 1000
    return {
      gpu_hours: sum.gpu_hours + (gpusOf(task) * seconds) / 3600,
      money: sum.money + moneyPerSecond(state, task) * seconds,
    }
  }, noUse)
}

/** Returns a subject's started tasks, sorted by ID so that floating-point sums are deterministic. */
function begunBy(state: State, subject: string): TaskRow[] {
  const { byNode, byWorkload } = allocationsOf(state)
  const found: TaskRow[] = []
  for (const on of byNode.values())
    for (const task of on.values())
      if (
        runningSince(task) !== null &&
        !task.saving &&
        byWorkload.get(task.workload)?.subjects.includes(subject)
      )
        found.push(task)
  return found.sort((a, b) => (a.id < b.id ? -1 : 1))
}

export const hasBudget = ({ gpu_hours_month, money_month }: QuotaRow['limits']): boolean =>
  gpu_hours_month !== null || money_month !== null

/** Returns a reason if a monthly budget of the workload is exhausted. Running tasks are not affected. */
export function overBudget(
  state: State,
  workload: Pick<Workload, 'owner' | 'quota_team'>,
  now: number,
): StoredReason | null {
  for (const subject of subjectsOf(workload)) {
    const limits = quotaOf(state, subject)?.limits
    if (!limits || !hasBudget(limits)) continue
    const use = monthUseOf(state, subject, now)
    const exhausted = (used: number, limit: number, currency: string | null): StoredReason => ({
      code: 'budget_used',
      text: message('pending.budget', { subject, used, limit, currency, reset: nextMonth(now) }),
    })
    if (limits.gpu_hours_month !== null && use.gpu_hours >= limits.gpu_hours_month)
      return exhausted(Math.round(use.gpu_hours * 10) / 10, limits.gpu_hours_month, null)
    if (limits.money_month !== null && use.money >= limits.money_month)
      return exhausted(Math.round(use.money * 100) / 100, limits.money_month, settingOf(state, 'currency'))
  }
  return null
}

function nextMonth(now: number): string {
  const date = new Date(now)
  return new Date(Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + 1)).toISOString().slice(0, 10)
}
