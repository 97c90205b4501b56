import type { StoredReason } from '../../../contract/index.ts'
import type { CommandOf } from '../commands.ts'
import { pathKeysOf } from '../host-paths.ts'
import type { TaskRow } from '../state.ts'
import type { Transaction } from '../transaction.ts'
import { requeueUnstarted } from './end-attempt.ts'

export function reportPaths(tx: Transaction, { node, changes }: Omit<CommandOf<'node.paths'>, 'type'>): void {
  const row = tx.getOrThrow('nodes', node, 'node')
  const paths = { ...row.paths }
  for (const [key, status] of Object.entries(changes))
    if (status) paths[key] = status
    else delete paths[key]
  tx.put('nodes', node, { ...row, paths })
}

/**
 * Requeues a task whose node no longer had a host path at the start, without using a retry. The node must check the
 * workload's paths again before it gets the task back.
 */
export function mountUnavailable(tx: Transaction, task: TaskRow, node: string, reason: StoredReason): void {
  const workload = tx.getOrThrow('workloads', task.workload, 'workload')
  reportPaths(tx, { node, changes: Object.fromEntries(pathKeysOf(workload).map((key) => [key, null])) })
  requeueUnstarted(tx, task, reason)
}
