import type { State } from '../state/state.ts'
import type { Workload } from '../state/workloads.ts'
import { ClusterIndex } from './cluster-index.ts'
import type { Hold } from './hold.ts'
import { priorityOf } from './lanes.ts'
import { planSteps } from './plan.ts'
import type { Surroundings } from './surroundings.ts'

/**
 * The room that is kept for somebody else, of the workload's class or a higher one, and would be free later if the state were
 * `longer`, in which the workload has more time. Backfill lets work go first only because it will be gone by then.
 */
export function* delayedBy(
  workload: Workload,
  { state, longer }: { readonly state: State; readonly longer: State },
  surroundings: Surroundings,
): Generator<void, Hold | undefined, void> {
  const promised = (yield* keptAhead(state, surroundings)).filter(
    ({ owner, certain }) =>
      certain && owner.owner !== workload.owner && priorityOf(owner) >= priorityOf(workload),
  )
  if (!promised.length) return undefined
  const then = yield* keptAhead(longer, surroundings)
  return promised.find(({ owner, at }) => then.some((hold) => hold.owner.id === owner.id && hold.at > at))
}

function* keptAhead(state: State, surroundings: Surroundings): Generator<void, Hold[], void> {
  const index = yield* ClusterIndex.build(state)
  const { holds } = yield* planSteps(index, state, surroundings, { tell: 'nothing' })
  return holds.filter(({ kind }) => kind === 'ahead')
}
