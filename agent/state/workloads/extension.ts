import { formatDuration, isFinal, ProblemError } from '../../../contract/index.ts'
import { message, render } from '../../../contract/messages/cluster.ts'
import type { CommandOf, Results } from '../commands.ts'
import { isRetryable } from './retry-hint.ts'
import type { TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { queueOf, type Workload, workloadOf } from './queries.ts'
import { holdsCompute, occupantsOf } from '../scheduling/allocations.ts'
import { tasksFor, waits } from '../tasks/gangs.ts'
import { updatePosition } from '../scheduling/queue-position.ts'
import { reservedFor } from '../scheduling/reserved.ts'
import { tasksOf, workloadEvent } from './status.ts'
import { limitCountsFrom } from '../tasks/suspended.ts'

/** Extends the time limit of an active workload. The command has the new total, so repeating it changes nothing. */
export function extend(tx: Transaction, command: CommandOf<'workload.extend'>): Results['workload.extend'] {
  const { id, timeout_seconds, while_pending } = command
  const row = tx.getOrThrow('workloads', id, 'workload')
  const workload = workloadOf(tx.state, id)
  const refuse = (why: string, hint?: string) =>
    new ProblemError('conflict', `${row.name} ${why}.`, hint === undefined ? {} : { hint })
  const afterwards =
    isRetryable(row) && row.state !== 'Succeeded'
      ? `Continue it with \`submarine experiment retry ${id}\`, which takes a new --timeout.`
      : 'Submit it again with a longer time limit.'
  if (!workload || isFinal(row.state)) throw refuse(`has already finished (${row.state})`, afterwards)
  if (row.stop_requested) throw refuse('is being stopped')
  if (workload.limit_seconds === null) throw refuse('has no time limit', 'There is nothing to extend.')
  if (timeout_seconds <= workload.limit_seconds) return null
  const { name, max_runtime_seconds: most } = queueOf(tx.state, workload.queue)
  if (most !== null && timeout_seconds > most)
    throw refuse(`cannot be extended: queue ${name} allows at most ${formatDuration(most)} in total`)
  const open = tasksOf(tx, row).filter((task) => !isFinal(task.state))
  const isOver = (task: TaskRow) =>
    limitCountsFrom(task) + (workload.limit_seconds ?? 0) * 1000 <= Date.parse(tx.at)
  if (open.every(isOver)) throw refuse('has reached its time limit and is being stopped', afterwards)
  checkExtension(tx, workload, timeout_seconds, while_pending)
  tx.put('workloads', id, { ...row, spec: { ...row.spec, timeout_seconds } })
  workloadEvent(
    tx,
    row,
    'extended',
    message('workload.extended', { who: tx.who, name: row.name, seconds: timeout_seconds }),
  )
  return open.some(waits) ? updatePosition(tx, workload) : null
}

/** Throws ProblemError `conflict` unless the running tasks of a workload may have a longer time limit. */
export function checkExtension(
  tx: Transaction,
  workload: Workload,
  seconds: number,
  whilePending = false,
): void {
  const open = tasksFor(tx, workload).filter((task) => !isFinal(task.state))
  // The start may have been a backfill, which relies on the old limit.
  if (whilePending && open.some(holdsCompute))
    throw new ProblemError('conflict', `${workload.name} has just started.`, { hint: 'Try again.' })
  for (const node of new Set(open.map((task) => task.node)))
    if (node && !workload.cluster)
      checkReservations(
        tx,
        workload,
        seconds,
        open.filter((task) => task.node === node),
      )
}

/** Rejects an extension into another user's reservation, which would not evict a task with a time limit. */
function checkReservations(
  tx: Transaction,
  workload: Workload,
  seconds: number,
  own: readonly TaskRow[],
): void {
  const [first] = own
  const node = tx.get('nodes', first?.node ?? '')
  const started = own.flatMap(({ started_at }) => started_at ?? [])
  if (!node || !started.length) return
  const now = Date.parse(tx.at)
  const until = Math.max(...started.map((at) => Date.parse(at))) + seconds * 1000
  const longer = { ...workload, limit_seconds: (until - now) / 1000 }
  const others = occupantsOf(tx.state, node.id).filter((task) => task.workload !== workload.id)
  const { whole, gpus, reason } = reservedFor(tx.state, longer, node, now, others)
  const needed = new Set(own.flatMap((task) => task.gpus)).size
  const refusal = whole ?? (needed > 0 && needed > gpus ? reason : null)
  if (refusal)
    throw new ProblemError('conflict', `Cannot extend the time limit: ${render(refusal.text)}`, {
      hint: 'Choose a time limit that ends before the reservation begins. See `submarine cluster reservation list`.',
    })
}
