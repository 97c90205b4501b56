import { holdsResources, ProblemError } from '../../../contract/index.ts'
import type { CommandOf } from '../commands.ts'
import type { Transaction } from '../transaction.ts'

/** Records whether the server of an attempt is ready. A repeated report has no effect. */
export function serverReport(
  tx: Transaction,
  { task: id, attempt, port, ready }: CommandOf<'task.server'>,
): void {
  const task = tx.getOrThrow('tasks', id, 'task')
  if (task.attempt !== attempt || !holdsResources(task.state))
    throw new ProblemError('stale_attempt', `Attempt ${attempt} of ${id} is not running.`)
  if ((task.server?.ready ?? false) === ready) return
  tx.put('tasks', id, { ...task, server: { port, ready, since: task.server?.since ?? tx.at } })
  const code = ready ? 'task.ready' : 'task.unready'
  tx.record(code, { kind: 'task', id }, { id, port })
}
