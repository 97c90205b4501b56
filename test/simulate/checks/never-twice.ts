import { checkNeverTwice } from '../../../agent/controllers/node-watch/testing/story.ts'
import type { Planning } from '../../../agent/controllers/node-watch/testing/world.ts'
import { plan } from '../../../agent/scheduler/plan.ts'
import { calm } from '../../../agent/scheduler/surroundings.ts'
import type { Check } from './check.ts'

const production: Planning = (state, time, liveness) => plan(state, { ...calm(time), liveness }).commands

/**
 * Partitions, leaders that come and go, killed agents, power cuts, clocks wrong by minutes, messages late and twice.
 * Every other cluster has the production planner; in the others tasks go anywhere, whoever would not put them there.
 */
export const neverTwice: Check = {
  name: 'never-twice',
  cases: 'clusters in trouble for 400 s',
  many: 5000,
  few: 6,
  run: (seed) => {
    checkNeverTwice(seed, seed % 2 ? undefined : production)
    return 1
  },
}
