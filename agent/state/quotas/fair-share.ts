import type { QuotaRow, State, WorkloadRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { billedFrom, heldBy } from '../scheduling/allocations.ts'

const halfLifeSeconds = 7 * 24 * 3600
/** Returns the quota of a subject: its own, or else the default for users or teams. */
export function quotaOf({ quotas }: Pick<State, 'quotas'>, subject: string): QuotaRow | undefined {
  const own = quotas.get(subject)
  if (own || subject === 'cluster') return own
  return quotas.get(subject.startsWith('team:') ? 'team:*' : 'user:*')
}

export const weightOf = (state: Pick<State, 'quotas'>, subject: string): number =>
  quotaOf(state, subject)?.weight ?? 1

const ln2 = 0.693147180559945
/**
 * Returns an amount after `seconds` of decay, with a half-life of seven days. It uses only sums and products, because
 * `pow` may give different bits on different members.
 */
export function decayed(amount: number, seconds: number): number {
  if (seconds <= 0) return amount
  const halvings = Math.floor(seconds / halfLifeSeconds)
  if (halvings > 60) return 0
  const x = -(seconds / halfLifeSeconds - halvings) * ln2
  let sum = 1
  let term = 1
  for (let n = 1; n <= 16; n++) {
    term = (term * x) / n
    sum += term
  }
  let left = amount * sum
  for (let n = 0; n < halvings; n++) left /= 2
  return left
}

/** Adds the billed usage of an ended attempt to the fair shares of the subjects. */
export function chargeShares(tx: Transaction, subjects: readonly string[], gpuSeconds: number): void {
  if (gpuSeconds <= 0) return
  for (const subject of subjects) {
    const before = tx.get('shares', subject) ?? { gpu_seconds: 0, at: tx.at }
    const seconds = (Date.parse(tx.at) - Date.parse(before.at)) / 1000
    const sum = decayed(before.gpu_seconds, seconds) + gpuSeconds
    // If this proposer's clock is behind, keep the later time, so that decay is not applied twice. A stored time that is
    // ahead by a half-life or more is discarded.
    const at = before.at > tx.at && -seconds < halfLifeSeconds ? before.at : tx.at
    tx.put('shares', subject, { ...before, gpu_seconds: Math.round(sum * 1000) / 1000, at })
  }
}

/** Records that a workload has started because it was overdue. */
export function noteOverdueStart(tx: Transaction, row: WorkloadRow): void {
  const { owner, queued_at: created_at = row.created_at } = row
  const before = tx.get('shares', `user:${owner}`) ?? { gpu_seconds: 0, at: tx.at }
  tx.put('shares', `user:${owner}`, { ...before, overdue: { created_at, started_at: tx.at } })
}

/**
 * Returns a function that gives a subject's decayed GPU-seconds, including running tasks, divided by its weight. The
 * lowest goes first.
 */
export function sharesOf(
  state: Pick<State, 'tasks' | 'workloads' | 'shares' | 'quotas'>,
  now: number,
): (subject: string) => number {
  return (subject) => {
    const row = state.shares.get(subject)
    const past = row ? decayed(row.gpu_seconds, (now - Date.parse(row.at)) / 1000) : 0
    const { billed, billedSince } = heldBy(state, subject)
    const running = Math.max(0, (billed * (now / 1000 - billedFrom) - billedSince) / 100)
    return (past + running) / weightOf(state, subject)
  }
}
