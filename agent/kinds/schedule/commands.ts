import type { ScheduledRun } from '../../../contract/kinds/schedule.ts'

/** Records a tick. The proposer computes `next_run`, because members can have different time zone data. */
export interface ScheduleCommand {
  type: 'schedule.tick'
  id: string
  run: ScheduledRun
  next_run: string | null
}
