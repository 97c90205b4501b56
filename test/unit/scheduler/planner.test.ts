import { describe, expect, it } from 'vitest'
import { finish } from '../../../agent/scheduler/cluster-index.ts'
import { plan, planSteps } from '../../../agent/scheduler/plan.ts'
import { calm } from '../../../agent/scheduler/surroundings.ts'
import { checkHeld } from '../../simulate/checks/few-hosts.ts'
import { generate, hostsFor, type Job, usualMix } from '../../simulate/jobs.ts'
import { fifo, planner } from '../../simulate/policies.ts'
import { Simulation } from '../../simulate/simulation.ts'

const mix = (seed: number): Job[] => generate({ seed, days: 1, gpus: 24, ...usualMix, limited: 0.5 })

describe('the planner in virtual time', () => {
  it('places whole gangs, gives no device twice, and is never refused', () => {
    const simulation = new Simulation({
      hosts: hostsFor(24),
      jobs: mix(1),
      policy: planner,
      check: checkHeld,
    })
    const figures = simulation.run().figures()
    expect(simulation.lab.refused).toEqual([])
    expect(figures.unfinished).toBe(0)
  }, 120_000)

  it('keeps at least ten points more of the GPUs busy than one queue in order of arrival', () => {
    const jobs = generate({ seed: 3, days: 2, gpus: 64, ...usualMix })
    const busy = (policy: typeof planner) =>
      new Simulation({ hosts: hostsFor(64), jobs, policy }).run().figures().utilisation
    expect(busy(planner)).toBeGreaterThan(busy(fifo) + 0.1)
  }, 120_000)
})

describe('one planner for everything', () => {
  it('finds the same on an index that followed the state as on one made anew, and leaves it as it was', () => {
    const simulation = new Simulation({
      hosts: hostsFor(24),
      jobs: mix(9),
      policy: (lab) => {
        const surroundings = calm(lab.now)
        const followed = finish(planSteps(lab.index, lab.state, surroundings))
        const again = finish(planSteps(lab.index, lab.state, surroundings))
        const anew = plan(lab.state, surroundings)
        for (const other of [again, anew]) {
          expect(other.place).toEqual(followed.place)
          expect(other.preempt).toEqual(followed.preempt)
          expect(other.wait).toEqual(followed.wait)
        }
        return planner(lab)
      },
    })
    simulation.run()
  }, 120_000)
})
