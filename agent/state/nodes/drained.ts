import { holdsResources } from '../../../contract/index.ts'
import type { Transaction } from '../core/transaction.ts'
import { isSyncing } from '../volumes/volume-use.ts'

/** Records an event if the last task has left a node that is being drained, and its volumes are synced. */
export function noticeDrained(tx: Transaction, id: string): void {
  const node = tx.get('nodes', id)
  const drain = node?.cordon?.drain
  if (!node || !drain) return
  if (tx.state.tasks.some((task) => task.node === id && holdsResources(task.state))) return
  if (isSyncing(tx.state, id)) return
  const next = drain.reboot ? 'reboot' : drain.power_off ? 'power-off' : 'maintenance'
  tx.record('node.drained', { kind: 'node', id }, { name: node.name, next })
}
