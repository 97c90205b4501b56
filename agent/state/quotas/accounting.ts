import type { LedgerRow, State, TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { type Workload, workloadOf } from '../workloads/queries.ts'
import { idledUntil } from '../tasks/idle.ts'
import { moneyPerSecond } from './prices.ts'
import { chargeShares } from './fair-share.ts'
import { billOf, gpusOf, sharersOf } from './billing.ts'
import { isSuspended, runningSince } from '../tasks/suspended.ts'

const dayMs = 24 * 3600_000
const GiB = 1024 ** 3
/** The number of days that stay separate when the ledger is pruned. Earlier ones are merged into months. */
export const keepDays = 400
/**
 * Beyond this many ledger rows, the oldest lose their workload names. This bounds memory when every run has its own
 * name.
 */
export const manyRows = 20_000
/** The number of rows merged per pruning, which keeps `apply` fast. */
const atOnce = 500

/**
 * Records the usage of an ended attempt in the ledger, by UTC day, and in the fair shares of its owner and team. An
 * attempt that is saving was charged at its exit, so only its waste is added.
 */
export function accountFor(tx: Transaction, task: TaskRow): void {
  const workload = workloadOf(tx.state, task.workload)
  if (!workload || workload.kind === 'check') return
  if (task.saving) return recordWaste(tx, workload, { ...task, finished_at: task.saving.since })
  const parts = usedBy(tx.state, workload, task, Date.parse(tx.at))
  const seconds = parts.reduce((sum, part) => sum + part.seconds, 0)
  chargeShares(tx, sharersOf(workload), billOf(task) * seconds)
  for (const { day, amounts } of parts) addToLedger(tx, workload, day, amounts)
}

/** Records the GPU time that a suspended task has left to others, when that ends. */
export function accountForSuspension(tx: Transaction, task: TaskRow): void {
  const workload = workloadOf(tx.state, task.workload)
  if (!workload) return
  for (const { day, amounts } of leftBy(workload, task, Date.parse(tx.at)))
    addToLedger(tx, workload, day, amounts)
}

/** Returns the GPU time that a task has left to others on each day of its current suspension, until `now` (ms). */
export function leftBy(workload: Workload, task: TaskRow, now: number) {
  if (!task.suspension || !isSuspended(task)) return []
  const span = { ...task, suspension: null, resumed_at: task.suspension.since, finished_at: null }
  return daysOf(workload, span, now).map(({ day, seconds }) => ({
    day,
    amounts: { suspended_gpu_seconds: gpusOf(task) * seconds },
  }))
}

/** Completes the usage of an ended attempt that was ever suspended. Only now is it known whether its runs were wasted. */
export function accountForEarlierRuns(tx: Transaction, task: TaskRow): void {
  const workload = workloadOf(tx.state, task.workload)
  const until = isSuspended(task) ? task.suspension?.since : task.resumed_at
  if (!workload || !until) return
  accountForSuspension(tx, task)
  const seconds =
    (Date.parse(until) - Date.parse(task.started_at ?? until)) / 1000 - (task.suspended_seconds ?? 0)
  if (isWasted(task) && seconds > 0)
    addToLedger(tx, workload, tx.at.slice(0, 10), { wasted_gpu_seconds: gpusOf(task) * seconds })
}

function recordWaste(tx: Transaction, workload: Workload, task: TaskRow): void {
  for (const { day, amounts } of usedBy(tx.state, workload, task, Date.parse(tx.at))) {
    const { wasted_gpu_seconds } = amounts
    if (wasted_gpu_seconds) addToLedger(tx, workload, day, { wasted_gpu_seconds })
  }
}

type Amounts = Omit<LedgerRow, keyof LedgerKey | 'resource_version'>

interface DayPart {
  readonly day: string
  readonly seconds: number
  readonly amounts: Amounts
}

/** Returns the usage of an attempt on each day, until its end or, if it is running, until `now` (ms). */
export function usedBy(state: State, workload: Workload, task: TaskRow, now: number): DayPart[] {
  const days = daysOf(workload, task, now)
  const ran = days.reduce((sum, { seconds }) => sum + seconds, 0)
  const gpus = gpusOf(task)
  const idle = ran > 0 ? Math.min(idledUntil(task, task.finished_at ?? now), ran) / ran : 0
  const price = moneyPerSecond(state, task)
  return days.map(({ day, seconds }, at) => {
    const gpu_seconds = gpus * seconds
    const amounts = {
      attempts: task.finished_at !== null && at === days.length - 1 ? 1 : 0,
      cpu_seconds: task.resources.cpu * seconds,
      gpu_seconds,
      memory_gib_seconds: (task.resources.memory / GiB) * seconds,
      wasted_gpu_seconds: isWasted(task) ? gpu_seconds : 0,
      idle_gpu_seconds: gpu_seconds * idle,
      money: price * seconds,
    }
    return { day, seconds, amounts }
  })
}

/** Whether the attempt failed, was lost or was requeued. An attempt that a user stopped is not wasted. */
function isWasted({ state, reason, finished_at }: TaskRow): boolean {
  if (finished_at === null) return false
  return state !== 'Succeeded' && (state !== 'Stopped' || reason?.code === 'peer_failed')
}

/** Returns when the charged run time of an attempt starts and ends, in ms. A running attempt ends at `now`. */
export function chargedSpan(workload: Pick<Workload, 'created_at'>, task: TaskRow, now: number) {
  const end = task.finished_at === null ? now : Date.parse(task.finished_at)
  // A host's clock can jump, so the workload's age bounds the run time.
  const most = Math.max(0, now - Date.parse(workload.created_at)) + dayMs
  const since = runningSince(task)
  const began = since === null ? end : Date.parse(since)
  return { start: end - Math.min(Math.max(0, end - began), most), end }
}

/** Splits an attempt's run time by UTC day. The result has at least one day. */
function daysOf(workload: Workload, task: TaskRow, now: number): { day: string; seconds: number }[] {
  const { start, end } = chargedSpan(workload, task, now)
  const days: { day: string; seconds: number }[] = []
  let from = start
  do {
    const until = Math.min(end, (Math.floor(from / dayMs) + 1) * dayMs)
    days.push({ day: new Date(from).toISOString().slice(0, 10), seconds: (until - from) / 1000 })
    from = until
  } while (from < end)
  return days
}

/** Adds to a workload's row of a UTC day. */
export function addToLedger(
  tx: Transaction,
  workload: Workload,
  day: string,
  amounts: Partial<Amounts>,
): void {
  const key = ledgerKeyOf(workload, day)
  if (!tx.get('ledger', keyOf(key))) pruneLedger(tx)
  add(tx, key, amounts)
}

/** Returns the fields that identify a workload's row of a UTC day. */
export function ledgerKeyOf({ owner, team, quota_team, name }: Workload, day: string): LedgerKey {
  return { day, owner, team: quota_team, name, ...(team !== quota_team && { personal: true }) }
}

type LedgerKey = Pick<LedgerRow, 'day' | 'owner' | 'team' | 'name' | 'personal'>
const keyOf = ({ day, owner, team, name, personal }: LedgerKey) =>
  `${day}/${owner}/${team ?? ''}/${name}${personal ? '/personal' : ''}`

function add(tx: Transaction, ledgerKey: LedgerKey, amounts: Partial<Amounts>): void {
  const { day, owner, team, name, personal } = ledgerKey
  const before = tx.get('ledger', keyOf(ledgerKey))
  const sum = (kind: keyof Amounts) => Math.round(((before?.[kind] ?? 0) + (amounts[kind] ?? 0)) * 1e6) / 1e6
  tx.put('ledger', keyOf(ledgerKey), {
    day,
    owner,
    team,
    name,
    ...(personal && { personal }),
    attempts: sum('attempts'),
    cpu_seconds: sum('cpu_seconds'),
    gpu_seconds: sum('gpu_seconds'),
    memory_gib_seconds: sum('memory_gib_seconds'),
    wasted_gpu_seconds: sum('wasted_gpu_seconds'),
    idle_gpu_seconds: sum('idle_gpu_seconds'),
    money: sum('money'),
    ...(sum('suspended_gpu_seconds') > 0 && { suspended_gpu_seconds: sum('suspended_gpu_seconds') }),
    ...(sum('gpu_starts') > 0 && {
      gpu_starts: sum('gpu_starts'),
      wait_seconds: sum('wait_seconds'),
      max_wait_seconds: Math.max(before?.max_wait_seconds ?? 0, amounts.max_wait_seconds ?? 0),
    }),
  })
}

function pruneLedger(tx: Transaction): void {
  const { ledger } = tx.state
  // Pruning reads the whole table, so it runs only once per hundred new rows.
  if (ledger.size < manyRows || ledger.size % 100 !== 0) return
  // Count distinct days, so that a clock that is years ahead cannot expire all other rows.
  const days = new Set(ledger.valueSeq().map(({ day }) => day))
  const oldest = [...days].toSorted().at(-keepDays) ?? ''
  const oldestMonth = monthOf(oldest)
  const old: [string, LedgerRow][] = []
  let first: string | undefined
  for (const [key, row] of ledger) {
    const { day, name } = row
    if (day < oldestMonth && day !== monthOf(day)) old.push([key, row])
    else if (name !== '' && (first === undefined || day < first)) first = day
  }
  const named = [...ledger].filter(([, { day, name }]) => name !== '' && day === first)
  merge(tx, old, monthOf)
  merge(tx, named, (day) => day)
}

const monthOf = (day: string) => day.slice(0, 7)

function merge(tx: Transaction, rows: [string, LedgerRow][], periodOf: (day: string) => string): void {
  // Floating-point sums depend on the order, which must be the same on every member.
  for (const [key, row] of rows.toSorted(([a], [b]) => (a < b ? -1 : 1)).slice(0, atOnce)) {
    tx.delete('ledger', key)
    add(tx, { ...row, day: periodOf(row.day), name: '' }, row)
  }
}
