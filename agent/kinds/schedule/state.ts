import { uploadsIn } from '../../../contract/flows/document.ts'
import { type ScheduledRun, scheduleLimits } from '../../../contract/kinds/schedule.ts'
import type { RecordTick } from './commands.ts'
import { resourceKey, resourceOf } from '../../state/references.ts'
import type { ResourceRow } from '../../state/state.ts'
import type { Transaction } from '../../state/transaction.ts'
import type { KindTable } from '../../state/kind-table.ts'

export interface ScheduleStatus {
  next_run: string | null
  last_runs: ScheduledRun[]
  /** The last submitted experiment. Skipped ticks can displace it from `last_runs`. */
  previous: string | null
  /** The scopes of the token with which the owner saved the schedule, or null if it had no limits. */
  scopes: readonly string[] | null
}

export const statusOf = (row: ResourceRow) => row.status as Readonly<ScheduleStatus>

function update(tx: Transaction, row: ResourceRow, change: Partial<ScheduleStatus>): void {
  const status = { ...statusOf(row), ...change }
  if (JSON.stringify(status) !== JSON.stringify(row.status))
    tx.put('resources', resourceKey(row), { ...row, status })
}

export const scheduleTable: KindTable<'schedule'> = {
  refs: ({ experiment }) => uploadsIn(experiment).map((sha256) => `blob:${sha256}` as const),
  afterPut: update,
  status: {
    initial: (): ScheduleStatus => ({ next_run: null, last_runs: [], previous: null, scopes: [] }),
    view: (_, row) => ({ next_run: statusOf(row).next_run, last_runs: statusOf(row).last_runs }),
  },
}

/** Records a tick once, even if two leaders report it. */
export function recordTick(tx: Transaction, { id, run, next_run }: RecordTick): void {
  const row = resourceOf(tx.state, 'schedule', id)
  if (!row) return
  const status = statusOf(row)
  const isNew = !status.last_runs.some(({ due_at }) => due_at === run.due_at)
  update(tx, row, {
    // The schedule may have been paused or changed during the submission.
    ...(status.next_run === run.due_at && { next_run }),
    ...(isNew && {
      last_runs: [run, ...status.last_runs].slice(0, scheduleLimits.runsRetained),
      previous: run.experiment ?? status.previous,
    }),
  })
}
