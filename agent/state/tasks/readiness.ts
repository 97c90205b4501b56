import { holdsResources, ProblemError } from '../../../contract/index.ts'
import type { CommandOf } from '../commands.ts'
import { endpointOf, replicasOf } from '../resources/endpoints.ts'
import { resourceKey } from '../core/references.ts'
import type { ReplicaOf } from '../resources/rows.ts'
import type { Transaction } from '../core/transaction.ts'

/** The code of a reason that gives the progress of a starting server. */
export const loadingCode = 'loading'

/** Records whether the server of an attempt is ready. A repeated report has no effect. */
export function serverReport(
  tx: Transaction,
  { task: id, attempt, port, ready, context }: CommandOf<'task.server'>,
): void {
  const task = tx.getOrThrow('tasks', id, 'task')
  if (task.attempt !== attempt || !holdsResources(task.state))
    throw new ProblemError('stale_attempt', `Attempt ${attempt} of ${id} is not running.`)
  if ((task.server?.ready ?? false) === ready) return
  const replica = tx.state.workloads.get(task.workload)?.replica
  if (replica && context) recordContext(tx, replica, context)
  const reason = task.reason?.code === loadingCode ? null : task.reason
  tx.put('tasks', id, { ...task, reason, server: { port, ready, since: task.server?.since ?? tx.at } })
  const code = ready ? 'task.ready' : 'task.unready'
  tx.record(code, { kind: 'task', id }, { id, port })
}

/** Stores the context in the revision, where it outlasts the replica. Replicas on different GPUs can differ, and the shortest counts. */
function recordContext(tx: Transaction, { endpoint, revision }: ReplicaOf, reported: number): void {
  const row = endpointOf(tx.state, endpoint)
  if (!row) return
  const hasOthers = replicasOf(tx.state, endpoint).some(
    (one) => one.revision === revision && one.state === 'ready',
  )
  const revisions = row.status.revisions.map((one) =>
    one.revision === revision
      ? { ...one, context: hasOthers ? Math.min(reported, one.context ?? reported) : reported }
      : one,
  )
  tx.put('resources', resourceKey(row), { ...row, status: { ...row.status, revisions } })
}
