import type { CommandOf } from '../../../state/commands.ts'
import type { Calls } from '../../../state/state.ts'
import type { Transaction } from '../../../state/core/transaction.ts'
import { keepDays, manyRows } from '../../../state/quotas/accounting.ts'

export const callsKey = ({ day, user, team, endpoint }: Calls) => `${day}/${user}/${team ?? ''}/${endpoint}`

export const plusCalls = (before: Calls | undefined, calls: Calls): Calls => ({
  ...calls,
  requests: (before?.requests ?? 0) + calls.requests,
  prompt_tokens: (before?.prompt_tokens ?? 0) + calls.prompt_tokens,
  completion_tokens: (before?.completion_tokens ?? 0) + calls.completion_tokens,
})

export function recordCalls(tx: Transaction, { node, sequence, calls }: CommandOf<'calls.record'>): void {
  if (sequence <= (tx.get('callBatches', node)?.sequence ?? 0)) return
  tx.put('callBatches', node, { sequence })
  const before = tx.state.calls.size
  for (const row of calls) add(tx, row)
  // Pruning reads the whole table, so it runs only once per hundred new rows.
  const { size } = tx.state.calls
  if (size > manyRows && Math.floor(size / 100) > Math.floor(before / 100)) prune(tx)
}

function add(tx: Transaction, row: Calls): void {
  const key = callsKey(row)
  tx.put('calls', key, plusCalls(tx.get('calls', key), row))
}

/** Like the ledger, the table forgets its oldest days, and the oldest remaining rows lose their endpoint's name. */
function prune(tx: Transaction): void {
  const rows = tx.rows('calls')
  const oldest = [...new Set(rows.map(({ day }) => day))].at(-keepDays) ?? ''
  for (const row of rows) if (row.day < oldest) tx.delete('calls', callsKey(row))
  const named = rows.filter(({ day, endpoint }) => day >= oldest && endpoint)
  for (const row of named.slice(0, Math.max(0, tx.state.calls.size - manyRows) + 500)) {
    tx.delete('calls', callsKey(row))
    add(tx, { ...row, endpoint: '' })
  }
}
