import { generate, hostsFor, type Job, usualMix } from '../jobs.ts'
import { planner } from '../policies.ts'
import { Simulation } from '../simulation.ts'
import type { Check } from './check.ts'

const weights = { bio: 1, nlp: 1, robots: 2, vision: 4 }
const gpus = 16
/** A user in the smallest team has a fair share of half a GPU, so the largest job equals 64 hours of that share. */
const maxHoursAtFront = 7 * 24

/** Each team alone overloads the cluster. Jobs are short compared with the simulated period. */
function jobsFor(seed: number, days: number): Job[] {
  const one = (team: string, at: number) =>
    generate({ ...usualMix, seed: 4 * seed + at, days, gpus, load: 1, teams: [team], cpuOnly: 0 })
  const perDay = Object.keys(weights).length
  return Object.keys(weights)
    .flatMap((team, at) => one(team, at).map((job) => ({ ...job, id: `${team}-${job.id}` })))
    .toSorted((a, b) => a.at - b.at)
    .map((job) => {
      const seconds = Math.min(job.seconds, 7200)
      const limit = Math.max(600, 2 * seconds)
      return { ...job, seconds, limit, priority: 'normal', at: job.at / perDay }
    })
}

function run(seed: number, days: number): number {
  const untilSeconds = days * 86_400
  const jobs = jobsFor(seed, 4 * days)
  const meter = new Simulation({ hosts: hostsFor(gpus), jobs, policy: planner, weights, untilSeconds }).run()
  const { fairnessError, jain } = meter.figures(weights)
  if (fairnessError > 0.03 || jain < 0.98)
    throw new Error(
      `a team has ${(fairnessError * 100).toFixed(1)} points more or less than its part, Jain ${jain.toFixed(3)}`,
    )
  const hours = meter.longestAtFront() / 3600
  if (hours > maxHoursAtFront)
    throw new Error(`a user's oldest job was passed over for ${hours.toFixed(0)} hours`)
  return days
}

/** Checks that four teams get their weighted fair shares of an overloaded cluster, and that no job starves. */
export const shares: Check = {
  name: 'shares',
  cases: 'simulated days with four teams',
  many: 14,
  few: 0.5,
  run,
}
