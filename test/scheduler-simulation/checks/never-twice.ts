import { checkNeverTwice } from '../../../agent/controllers/node-watch/testing/story.ts'
import type { Planning } from '../../../agent/controllers/node-watch/testing/world.ts'
import { plan } from '../../../agent/scheduler/plan.ts'
import { calm } from '../../../agent/scheduler/surroundings.ts'
import type { Check } from './check.ts'

const production: Planning = (state, time, liveness) => plan(state, { ...calm(time), liveness }).commands

/**
 * Checks that no task runs twice under partitions, leader changes, crashes, power cuts, clock skew, and delayed or
 * duplicated messages. Half of the seeds use the production planner. The others place tasks arbitrarily.
 */
export const neverTwice: Check = {
  name: 'never-twice',
  cases: 'clusters with 400 s of faults',
  many: 5000,
  few: 6,
  run: (seed) => {
    checkNeverTwice(seed, seed % 2 ? undefined : production)
    return 1
  },
}
