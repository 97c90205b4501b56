import type { CommandOf } from '../commands.ts'
import { changedTask, replicatedContent } from './replicated-content.ts'
import type { Transaction } from '../core/transaction.ts'
import { rewriteArchived } from '../workloads/archive.ts'

/** Records new holders. Items that were deleted or changed in the meantime are skipped. */
export function update(tx: Transaction, { changes }: CommandOf<'holders.update'>): void {
  for (const change of changes) replicatedContent[change.source].changeHolders(tx, change)
}

export function updateArchived(
  tx: Transaction,
  { changes, records, read_at }: CommandOf<'holders.update_archived'>,
): void {
  const byTask = Map.groupBy(changes, ({ id }) => id)
  rewriteArchived(tx, records, read_at, (task) => (byTask.get(task.id) ?? []).reduce(changedTask, task))
}

export function setDamaged(tx: Transaction, { node, sha256, damaged }: CommandOf<'node.damaged'>): void {
  const row = tx.getOrThrow('nodes', node, 'node')
  const others = (row.damaged ?? []).filter((one) => one !== sha256)
  tx.put('nodes', node, { ...row, damaged: damaged ? [...others, sha256] : others })
}
