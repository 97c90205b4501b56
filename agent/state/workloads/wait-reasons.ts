// The reasons of a job that waits for other jobs. They tell its readers nothing about a job that they cannot read.
import type { StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { sharingOf } from '../resources/visibility.ts'
import type { State, WorkloadRow } from '../state.ts'
import { projectReadersOf } from './access.ts'
import { firstActive } from './awaited.ts'

export function waitingReason(state: State, row: WorkloadRow): StoredReason {
  const active = firstActive(state, row.spec)
  const text = active
    ? message('after.waiting', { job: labelFor(state, row, active.job), needs: active.needs })
    : message('after.checking')
  return { code: 'dependency', text }
}

/** Returns why `row` fails after `job` has ended without success. */
export function failureReason(state: State, row: WorkloadRow, job: WorkloadRow): StoredReason {
  const code = 'dependency_failed'
  const reason = job.child?.failure ?? job.reason
  // The reasons of a chain would nest without limit, also through pipelines and arrays.
  const isQuoted = mayQuote(state, row, job) && !JSON.stringify(reason).includes('"after.failed"')
  const text = message('after.failed', {
    job: labelFor(state, row, job),
    state: job.state,
    cause: isQuoted ? reason?.text : undefined,
    retry: row.parent ?? row.id,
  })
  return { code, text }
}

const labelFor = (state: State, row: WorkloadRow, job: WorkloadRow): string =>
  mayQuote(state, row, job) ? `${job.name} (${job.id})` : job.id

/** Whether the reason of `row` may have the name and the reason of `job`. All readers of `row` see it. */
function mayQuote(state: State, row: WorkloadRow, job: WorkloadRow): boolean {
  const { visibility, shares } = sharingOf(row)
  const other = sharingOf(job).visibility
  if (other === 'everyone') return true
  if (row.owner !== job.owner || shares.length) return false
  const readers = projectReadersOf(state, job)
  if (projectReadersOf(state, row).some((subject) => !readers.includes(subject))) return false
  if (visibility === 'team') return other === 'team' && row.spec.team === job.spec.team
  return visibility === 'private'
}
