// Warns the owner of a job before its time limit, while there is time to extend it.
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import { durationArgument, extensionOf, isRetryable } from './retry-hint.ts'
import type { State, TaskRow, WorkloadRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { limitOf } from './queries.ts'
import { workloadEvent } from './status.ts'
import { limitCountsFrom } from '../tasks/suspended.ts'

type Warning = NonNullable<WorkloadRow['limit_warning']>

/** Nobody could react to a warning about a shorter limit. */
const minLimitSeconds = 60

const isComputing = ({ state, saving, evict, suspension }: TaskRow) =>
  state === 'Running' && !saving && !evict && !suspension

/** Returns the warning that a job has had, unless its attempt has ended or its limit was extended since. */
export function currentWarning(state: State, row: WorkloadRow): Warning | undefined {
  const warning = row.limit_warning
  const task = warning && state.tasks.get(warning.task)
  if (!task || task.attempt !== warning.attempt || !isComputing(task) || row.stop_requested) return undefined
  return warning.limit_seconds === limitOf(state, row) ? warning : undefined
}

/** Returns the next warning of a job, and when it is due in ms since 1970. An array gets one for each time limit. */
export function nextWarning(state: State, row: WorkloadRow): { warning: Warning; dueAt: number } | undefined {
  if (row.kind !== 'experiment' || row.state !== 'Running' || row.stop_requested || row.spec.cluster)
    return undefined
  const limit = limitOf(state, row) ?? 0
  const last = row.limit_warning
  const isWarned =
    last?.limit_seconds === limit &&
    (!!row.spec.array || state.tasks.get(last.task)?.attempt === last.attempt)
  if (limit < minLimitSeconds || isWarned) return undefined
  const [first] = row.tasks
    .flatMap((id) => state.tasks.get(id) ?? [])
    .filter((task) => isComputing(task) && task.started_at)
    .sort((a, b) => limitCountsFrom(a) - limitCountsFrom(b))
  if (!first) return undefined
  const end = limitCountsFrom(first) + limit * 1000
  const aheadSeconds = Math.min(limit / 2, Math.max(15 * 60, limit / 10))
  return {
    warning: {
      task: first.id,
      attempt: first.attempt,
      limit_seconds: limit,
      ends_at: new Date(end).toISOString(),
    },
    dueAt: end - aheadSeconds * 1000,
  }
}

/** Records a warning that is due, and notifies the owner. A repeated or outdated command changes nothing. */
export function warnOfLimit(tx: Transaction, { id, ends_at }: CommandOf<'workload.warn_of_limit'>): void {
  const row = tx.get('workloads', id)
  const warning = row && nextWarning(tx.state, row)?.warning
  if (!row || warning?.ends_at !== ends_at) return
  tx.put('workloads', id, { ...row, limit_warning: warning })
  const more = extensionOf(tx.state, row)
  const text = message('workload.time_limit', {
    id,
    name: row.name,
    seconds: Math.max(0, Math.round((Date.parse(ends_at) - Date.parse(tx.at)) / 1000)),
    more: more > 0 ? durationArgument(more) : '',
    isRetryable: isRetryable(row),
  })
  workloadEvent(tx, row, 'time_limit', text)
}
