import { expect, it } from 'vitest'
import { limits } from '../../contract/index.ts'
import { planner } from './policies.ts'
import { Simulation } from './simulation.ts'
import { readHosts, readTrace } from './trace.ts'

const hour = 3600
type Row = readonly (number | '')[]

function simulation(nodes: string, rows: readonly Row[]): Simulation {
  const hosts = readHosts(`cpus,memory_gib,gpus,count,shared\n${nodes}`)
  const jobs = readTrace(['submit_s,duration_s,gpus,limit_s,cpus', ...rows].join('\n'))
  return new Simulation({ hosts, jobs, policy: planner, tickSeconds: hour })
}
const replay = (nodes: string, rows: readonly Row[]) => simulation(nodes, rows).run().figures()
const repeated = (count: number, every: number, ...rest: Row): Row[] =>
  Array.from({ length: count }, (_, at) => [(at + 1) * every, ...rest])

it.for(['', 336 * hour] as const)(
  'a large job does not wait for a node that a two-week job occupies (time limit: "%s")',
  (limit) => {
    const { largeWait } = replay('96,384,8,2', [
      [0, 336 * hour, 1, limit],
      [0, hour, 7],
      [30, 2 * hour, 1],
      [60, 600, 8],
      ...repeated(335, hour, 2 * hour, 1),
    ])
    expect(largeWait).toBeLessThanOrEqual(6 * hour)
  },
)

it('the scheduler reserves another node for a large pending job if the first stays busy for weeks', () => {
  const { largeWait } = replay('96,384,8,2', [
    [0, 336 * hour, 1],
    [0, 60, 7],
    [3 * hour, 600, 8],
    ...repeated(4, 10, 4 * hour, 1),
    ...repeated(200, hour / 2, 2 * hour, 1),
  ])
  expect(largeWait).toBeLessThanOrEqual(24 * hour)
})

it('does not starve a large job under a quota while small jobs keep arriving', () => {
  const run = simulation('96,768,16,1', [[5 * hour, 600, 8], ...repeated(200, hour / 2, 4 * hour, 1)])
  run.lab.must({ type: 'quota.put', subject: 'cluster', change: { limits: { gpu: 12 } } })
  const { largeWait } = run.run().figures()
  expect(largeWait).toBeGreaterThan(0)
  expect(largeWait).toBeLessThanOrEqual(17 * hour)
})

it('packs jobs that request GPU fractions onto one GPU, so that the other GPU stays free', () => {
  const figures = replay('16,64,1,2,1', [
    [0, 100, 1],
    [50, hour, 0.25],
    [150, hour, 0.25],
    [200, 60, 1],
  ])
  expect(figures.longestWait).toBe(0)
  expect(figures.utilisation).toBeCloseTo((100 + 150 / 4 + 50 / 4) / 400)
})

it('a CPU-only job leaves enough CPUs on a node for other jobs to use its free GPUs', () => {
  const { longestWait } = replay('16,128,2,1,1\n96,384,2,1,1', [
    [0, hour, 0, '', 16],
    ...repeated(4, 1, hour, 1),
  ])
  expect(longestWait).toBe(0)
})

it('the scheduler simulator rejects a job trace with a non-integer GPU count above 1', () => {
  expect(() => readTrace('submit_s,duration_s,gpus\n0,1,1.5')).toThrow('line 2: gpus is 1.5')
})

it('the scheduler simulator accepts more pending jobs of one user than a cluster does', () => {
  const count = limits.activeExperiments + 1
  expect(replay('8,32,1,1', repeated(count, 0, 60, 2)).unfinished).toBe(count)
})
