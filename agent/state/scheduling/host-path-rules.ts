import type { StoredReason } from '../../../contract/index.ts'
import type { CommandOf } from '../commands.ts'
import { parsePathKey, pathKeysOf } from './host-paths.ts'
import type { TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { requeueUnstarted } from '../tasks/end-attempt.ts'

export function reportPaths(tx: Transaction, { node, changes }: Omit<CommandOf<'node.paths'>, 'type'>): void {
  const row = tx.getOrThrow('nodes', node, 'node')
  const paths = { ...row.paths }
  for (const [key, status] of Object.entries(changes))
    if (status) paths[key] = status
    else delete paths[key]
  tx.put('nodes', node, { ...row, paths })
}

/** Makes all nodes compare the files of a workload's models again before they get one of its tasks. */
export function recheckModels(tx: Transaction, id: string): void {
  for (const key of pathKeysOf(tx.getOrThrow('workloads', id, 'workload')))
    for (const { id: node, paths } of parsePathKey(key).model ? tx.state.nodes.values() : [])
      if (paths?.[key]) reportPaths(tx, { node, changes: { [key]: null } })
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
