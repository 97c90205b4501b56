import { limits } from '../../../contract/index.ts'
import { sameMessage } from '../../../contract/messages/catalog.ts'
import type { CommandOf } from '../commands.ts'
import type { Transaction } from '../core/transaction.ts'

/** Adds the notes that a workload does not have yet. All of its tasks and attempts send the same ones. */
export function addModelNotes(tx: Transaction, { id, notes }: CommandOf<'workload.model_notes'>): void {
  const row = tx.get('workloads', id)
  if (!row) return
  const { model_notes: known = [] } = row
  const added = notes.filter((note) => !known.some((one) => sameMessage(one, note)))
  tx.put('workloads', id, { ...row, model_notes: [...known, ...added].slice(-3 * limits.modelsPerWorkload) })
}
