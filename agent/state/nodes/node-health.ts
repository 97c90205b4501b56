import type { StoredReason } from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import type { NodeRow, TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { endAttempt, requeueGang } from '../tasks/end-attempt.ts'
import { workloadFor } from '../tasks/gangs.ts'
import { hasBegun, heldOn } from '../tasks/loss.ts'

/** The code of the reason with which an attempt leaves an unhealthy node before it has started. */
export const unhealthyCode = 'node_unhealthy'

/** Returns why a node takes no tasks, with the remedy. A node that runs only plain processes does not depend on Docker. */
export function unhealthyText({ name, unhealthy, inventory }: NodeRow): Message | undefined {
  if (!unhealthy || inventory?.runtimes.join() === 'process') return undefined
  return message('health.unhealthy', { name, cause: unhealthy.cause })
}

/** Records the result of a node's self-test. After a failure, the tasks that the node has not begun are placed again. */
export function reportHealth(tx: Transaction, { node: id, cause }: CommandOf<'node.health'>): void {
  const node = tx.getOrThrow('nodes', id, 'node')
  const subject = { kind: 'node', id } as const
  tx.put('nodes', id, { ...node, unhealthy: cause && { since: node.unhealthy?.since ?? tx.at, cause } })
  if (!cause) {
    if (node.unhealthy) tx.event('node.healthy', subject, message('health.healthy', { name: node.name }))
    return
  }
  const text = message('health.unhealthy', { name: node.name, cause })
  if (!node.unhealthy) tx.event('node.unhealthy', subject, text)
  for (const task of heldOn(tx, id))
    if (task.runtime === 'docker' && !hasBegun(task))
      leaveUnhealthyNode(tx, task, { code: unhealthyCode, text })
}

/**
 * Requeues a task that has not started, without using a retry. There is no limit, because only a failed self-test
 * leads here, and that closes the node.
 */
export function leaveUnhealthyNode(tx: Transaction, task: TaskRow, reason: StoredReason): void {
  if (workloadFor(tx, task).stop_requested || task.evict) endAttempt(tx, task, { state: 'Stopped', reason })
  else requeueGang(tx, task, reason)
}
