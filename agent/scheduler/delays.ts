import type { State } from '../state/state.ts'
import type { Workload } from '../state/workloads/queries.ts'
import { ClusterIndex } from './cluster-index.ts'
import type { Hold } from './hold.ts'
import { priorityOf } from './lanes.ts'
import { planSteps } from './plan.ts'
import type { Surroundings } from './surroundings.ts'

/**
 * Returns another user's hold, of the same or a higher priority, that would be delayed in the state `longer`, where
 * the workload has a longer time limit. Backfill relies on the original limit.
 */
export function* delayedBy(
  workload: Workload,
  { state, longer }: { readonly state: State; readonly longer: State },
  surroundings: Surroundings,
): Generator<void, Hold | undefined, void> {
  const promised = (yield* holdsAhead(state, surroundings)).filter(
    ({ owner, certain }) =>
      certain && owner.owner !== workload.owner && priorityOf(owner) >= priorityOf(workload),
  )
  if (!promised.length) return undefined
  const then = yield* holdsAhead(longer, surroundings)
  return promised.find(({ owner, at }) => then.some((hold) => hold.owner.id === owner.id && hold.at > at))
}

function* holdsAhead(state: State, surroundings: Surroundings): Generator<void, Hold[], void> {
  const index = yield* ClusterIndex.build(state)
  const { holds } = yield* planSteps(index, state, surroundings, { updateReasons: 'nothing' })
  return holds.filter(({ kind }) => kind === 'ahead')
}
