// The jobs that a job waits for. See docs/design/scheduling.md#waits-and-edits.
import { isFinal, type RunState, type WorkloadSpec } from '../../../contract/index.ts'
import type { State, WorkloadRow } from '../state.ts'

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
