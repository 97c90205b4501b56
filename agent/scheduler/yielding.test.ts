import { expect, test } from 'vitest'
import { admin } from '../api/testing/world.ts'
import { Simulation } from '../kinds/endpoint/testing/simulation.ts'

const elastic = { resources: 'gpu=1', min_replicas: 0, yield_idle_seconds: 10, yield_busy_seconds: 40 }

async function serving(names: readonly string[], fields: object = {}, nodes = 1): Promise<Simulation> {
  const sim = await Simulation.create(nodes)
  for (const name of names) {
    await sim.serve(name, { ...elastic, ...fields })
    sim.until(() => sim.serving(name).length > 0)
  }
  return sim
}
const yields = (sim: Simulation) =>
  sim.world.log.events.filter(({ code }) => code === 'endpoint.yielded').length

test("gives an idle serving replica's GPU to a job, and queues inference requests until it ends", async () => {
  const sim = await serving(['chat'])
  sim.train('job')
  expect(sim.until(() => sim.stateOf('job') === 'Running')).toBe(12)
  sim.requests.set('chat', 1)
  sim.run(100)
  expect([sim.view('chat').state, sim.stateOf('job')]).toEqual(['pending', 'Running'])
  sim.exit('job')
  expect(sim.until(() => sim.serving('chat').length > 0)).toBeLessThan(5)
})

test.for([
  ['normal', 40],
  ['low', 240],
] as const)(
  'drains a busy serving replica to free its GPU for a %s-priority job after %i s',
  async ([priority, seconds]) => {
    const sim = await serving(['chat'])
    sim.requests.set('chat', 3)
    sim.train('job', { priority })
    expect(sim.until(() => sim.stateOf('job') === 'Running')).toBe(seconds + 2)
    expect(yields(sim)).toBe(1)
  },
)

test('preempts a low-priority job after ten minutes when an endpoint scales up from zero', async () => {
  const sim = await serving(['chat'])
  sim.train('job', { priority: 'low' })
  sim.until(() => sim.stateOf('job') === 'Running')
  sim.requests.set('chat', 1)
  const seconds = sim.until(() => sim.serving('chat').length > 0)
  expect([seconds > 600, seconds < 610, sim.stateOf('job')]).toEqual([true, true, 'Queued'])
})

test('time-shares one GPU between two busy endpoints and a training job', async () => {
  const sim = await serving(['a', 'b'], { max_replicas: 2 })
  for (const name of ['a', 'b']) sim.requests.set(name, 50)
  const served = { a: 0, b: 0 }
  const before = yields(sim)
  sim.run(400, () => (['a', 'b'] as const).forEach((name) => (served[name] += sim.serving(name).length)))
  expect(Math.min(served.a, served.b)).toBeGreaterThan(150)
  expect(yields(sim) - before).toBeLessThanOrEqual(10)
  sim.train('job')
  expect(sim.until(() => sim.stateOf('job') === 'Running')).toBeLessThan(100)
})

test('never scales an endpoint below min_replicas to free GPUs for a job', async () => {
  const sim = await serving(['chat'], { min_replicas: 1 })
  sim.train('job', { priority: 'high' })
  sim.run(100)
  expect([yields(sim), sim.serving('chat')]).toEqual([0, [1]])
})

test('stops only as many idle serving replicas as a job needs, least recently used first', async () => {
  const sim = await serving(['a', 'b', 'c'], {}, 3)
  for (const name of ['a', 'c']) sim.requests.set(name, 1)
  sim.run(5)
  sim.requests.clear()
  sim.run(20)
  sim.train('job')
  sim.until(() => sim.stateOf('job') === 'Running')
  expect(['a', 'b', 'c'].map((name) => sim.serving(name).length)).toEqual([1, 0, 1])
  sim.train('gang', { roles: { worker: { replicas: 3 } } })
  sim.run(20)
  expect(yields(sim), 'the gang could not start anyway').toBe(1)
  sim.exit('job')
  sim.until(() => sim.stateOf('gang') === 'Running')
})

test("stops an idle serving replica to free its owner's GPU quota for a job", async () => {
  const sim = await serving(['chat'], {}, 2)
  sim.propose({ type: 'quota.put', subject: 'user:admin', change: { limits: { gpu: 1 } } }, admin)
  sim.train('job')
  expect(sim.until(() => sim.stateOf('job') === 'Running')).toBe(12)
})
