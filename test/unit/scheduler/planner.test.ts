import { describe, expect, it } from 'vitest'
import { finish } from '../../../agent/scheduler/cluster-index.ts'
import { plan, planSteps } from '../../../agent/scheduler/plan.ts'
import { calm } from '../../../agent/scheduler/surroundings.ts'
import { checkHeld } from '../../scheduler-simulation/checks/few-hosts.ts'
import { generate, hostsFor, type Job, usualMix } from '../../scheduler-simulation/jobs.ts'
import { fifo, planner } from '../../scheduler-simulation/policies.ts'
import { Simulation } from '../../scheduler-simulation/simulation.ts'

const mix = (seed: number): Job[] => generate({ seed, days: 1, gpus: 24, ...usualMix, limited: 0.5 })

describe('the planner in virtual time', () => {
  it('the scheduler places all tasks of a distributed job validly, and never allocates a GPU twice', () => {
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

  it('the scheduler beats FIFO by at least 10 percentage points of GPU utilization', () => {
    const jobs = generate({ seed: 3, days: 2, gpus: 64, ...usualMix })
    const busy = (policy: typeof planner) =>
      new Simulation({ hosts: hostsFor(64), jobs, policy }).run().figures().utilisation
    expect(busy(planner)).toBeGreaterThan(busy(fifo) + 0.1)
  }, 120_000)
})

describe('incremental planning', () => {
  it('the scheduler places jobs the same way whether its index is updated incrementally or rebuilt', () => {
    const simulation = new Simulation({
      hosts: hostsFor(24),
      jobs: mix(9),
      policy: (lab) => {
        const surroundings = calm(lab.now)
        const incremental = finish(planSteps(lab.index, lab.state, surroundings))
        const again = finish(planSteps(lab.index, lab.state, surroundings))
        const rebuilt = plan(lab.state, surroundings)
        for (const other of [again, rebuilt]) {
          expect(other.place).toEqual(incremental.place)
          expect(other.preempt).toEqual(incremental.preempt)
          expect(other.wait).toEqual(incremental.wait)
        }
        return planner(lab)
      },
    })
    simulation.run()
  }, 120_000)
})
