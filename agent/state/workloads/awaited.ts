// The jobs that a job waits for. See docs/design/scheduling.md#waits-and-edits.
import { isFinal, type RunState, type StoredReason, type WorkloadSpec } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { State, WorkloadRow } from '../state.ts'
import { sharingOf } from '../resources/visibility.ts'
import { projectReadersOf } from './access.ts'

export interface Awaited {
  readonly id: string
  /** `end` is met by any final state. */
  readonly needs: 'success' | 'end'
}

/** Returns the jobs that a resolved spec waits for before it is queued. */
export const awaitedBy = ({ after = [], resume }: WorkloadSpec): Awaited[] => [
  ...after.map((id): Awaited => ({ id, needs: 'success' })),
  ...(resume && !after.includes(resume) ? [{ id: resume, needs: 'end' } as const] : []),
]

/** Returns how a job has ended, if it has. A step still fails if its pipeline misses one of its declared outputs. */
export function endStateOf(
  { workloads }: State,
  { state, child, parent }: WorkloadRow,
): RunState | undefined {
  if (state !== 'Succeeded' || !child) return isFinal(state) ? state : undefined
  const flow = workloads.get(parent ?? '')
  if (flow?.spec.type === 'pipeline' && !isFinal(flow.state) && !child.checked) return undefined
  return child.failure ? 'Failed' : state
}

/** Returns the first awaited job that has not ended. Active jobs are never archived. */
export function firstActive(state: State, spec: WorkloadSpec): (Awaited & { job: WorkloadRow }) | undefined {
  for (const awaited of awaitedBy(spec)) {
    const job = state.workloads.get(awaited.id)
    if (job && !endStateOf(state, job)) return { ...awaited, job }
  }
  return undefined
}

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
