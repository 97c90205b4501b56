import type { State } from '../state/state.ts'
import { ClusterIndex, finish } from './cluster-index.ts'
import { Pass, type PassOptions, type Plan } from './pass.ts'
import type { Surroundings } from './surroundings.ts'
import { Replacements } from './replacements.ts'

export type { Surroundings } from './surroundings.ts'

/** Plans the pending workloads. The same state and surroundings always give the same plan. */
export function plan(state: State, surroundings: Surroundings): Plan {
  return finish(planSteps(ClusterIndex.of(state), state, surroundings))
}

/**
 * Like `plan`, in steps of well under a millisecond. The index must not change before the last step, and is left as it
 * was.
 */
export function* planSteps(
  index: ClusterIndex,
  state: State,
  surroundings: Surroundings,
  options: PassOptions = {},
): Generator<void, Plan, void> {
  const replacements = new Replacements(index, state, surroundings)
  let pass: Pass | undefined
  try {
    pass = new Pass(index, yield* replacements.run(), surroundings, options)
    const found = yield* pass.run(replacements.holds)
    return { ...found, commands: [...replacements.commands, ...found.commands] }
  } finally {
    pass?.undo()
    replacements.undo()
  }
}
