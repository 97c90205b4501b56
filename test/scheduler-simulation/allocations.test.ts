import { Map as ImmutableMap } from 'immutable'
import { expect, it } from 'vitest'
import { allocationsOf, nominatedIn } from '../../agent/state/scheduling/allocations.ts'
import { generate, hostsFor, usualMix } from './jobs.ts'
import { planner } from './policies.ts'
import { Simulation } from './simulation.ts'

/** Sorts allocations, so that the order of insertion does not affect comparisons. */
function plain(allocations: ReturnType<typeof allocationsOf>): unknown {
  const sorted = (entries: Iterable<readonly [string, unknown]>) =>
    [...entries].toSorted(([a], [b]) => (a < b ? -1 : 1))
  const used = [...allocations.bySubject].filter(([, use]) => Object.values(use).some((value) => value !== 0))
  return {
    byNode: sorted([...allocations.byNode].map(([node, tasks]) => [node, sorted(tasks)])),
    bySubject: sorted(used),
    byWorkload: sorted(allocations.byWorkload),
    leaving: sorted(allocations.leaving),
  }
}

it('the scheduler computes the same resource allocations incrementally as with a full scan', () => {
  let compared = 0
  let leaving = 0
  const simulation = new Simulation({
    hosts: hostsFor(24),
    jobs: generate({ seed: 4, days: 1, gpus: 24, ...usualMix, load: 1.3 }),
    policy: planner,
    check: ({ state }) => {
      const incremental = allocationsOf(state)
      leaving += incremental.leaving.size
      const rebuilt = { ...state, tasks: ImmutableMap(state.tasks.toArray()) }
      expect(plain(incremental)).toEqual(plain(allocationsOf(rebuilt)))
      const named = [...state.workloads.values()].filter((row) => row.nominated).map((row) => row.id)
      expect([...nominatedIn(state)].toSorted()).toEqual(named.toSorted())
      compared++
    },
  })
  simulation.run()
  expect(compared).toBeGreaterThan(100)
  expect(leaving).toBeGreaterThan(0)
})
