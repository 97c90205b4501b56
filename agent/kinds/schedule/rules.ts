import { scheduleLimits } from '../../../contract/kinds/schedule.ts'
import { resourceOf } from '../../state/core/references.ts'
import type { Rules, Transaction } from '../../state/core/transaction.ts'
import type { ScheduleCommand } from './commands.ts'
import { statusOf, update } from './state.ts'

export const scheduleRules: Rules<ScheduleCommand> = {
  'schedule.tick': recordTick,
}

/** Records a tick once, even if two leaders report it. */
function recordTick(tx: Transaction, { id, run, next_run }: ScheduleCommand): void {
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
