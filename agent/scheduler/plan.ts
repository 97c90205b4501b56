import type { State } from '../state/state.ts'
import { ClusterIndex, finish } from './cluster-index.ts'
import { Pass, type PassOptions, type Plan } from './pass.ts'
import type { Surroundings } from './surroundings.ts'

export type { Surroundings } from './surroundings.ts'

/** Where what waits goes. Pure: the same state and surroundings give the same plan. */
export function plan(state: State, surroundings: Surroundings): Plan {
  return finish(planSteps(ClusterIndex.of(state), state, surroundings))
}

/**
 * The same in steps of well under a millisecond, on an index that follows the state and is left as it was found. It
 * must not change before the last step.
 */
export function* planSteps(
  index: ClusterIndex,
  state: State,
  surroundings: Surroundings,
  options: PassOptions = {},
): Generator<void, Plan, void> {
  const pass = new Pass(index, state, surroundings, options)
  try {
    return yield* pass.run()
  } finally {
    pass.undo()
  }
}
