import { expect, it } from 'vitest'
import { holdsResources } from '../../contract/index.ts'
import { generate, hostsFor, type Job, usualMix } from './jobs.ts'
import { planner } from './policies.ts'
import { Simulation } from './simulation.ts'

const gpus = 24
const hour = 3600
/** After 48 h, aging raises a pending job's priority by one level. Running jobs then end within their limits. */
const longest = 48 * hour

it.each([5, 6, 7])(
  'does not starve a whole-cluster job while small jobs keep arriving (seed %i)',
  (seed) => {
    const jobs = generate({ seed, days: 5, gpus, ...usualMix, load: 1 }).map((job) => {
      const seconds = Math.min(job.seconds, 6 * hour)
      return { ...job, seconds, limit: 6 * hour }
    })
    const whole = [2, 20, 45, 70].map((at, n): Job => ({
      ...(jobs[0] as Job),
      id: `whole-${n}`,
      at: at * hour,
      tasks: gpus / 8,
      gpus: 8,
      cpus: 8,
      seconds: hour,
      limit: hour,
      priority: 'normal',
    }))
    const all = [...jobs, ...whole].toSorted((a, b) => a.at - b.at)
    const begun = new Map<string, number>()
    const simulation: Simulation = new Simulation({
      hosts: hostsFor(gpus),
      jobs: all,
      policy: planner,
      check: ({ state, now }) => {
        for (const { id } of whole)
          if (
            !begun.has(id) &&
            state.workloads
              .get(id)
              ?.tasks.some((task) => holdsResources(state.tasks.get(task)?.state ?? 'Queued'))
          )
            begun.set(id, now)
      },
    })
    const start = simulation.lab.now
    simulation.run()
    const waited = whole.map(({ id, at }) => (((begun.get(id) ?? Infinity) - start) / 1000 - at) / hour)
    expect(Math.max(...waited)).toBeLessThan(longest / hour + 6)
  },
  120_000,
)
