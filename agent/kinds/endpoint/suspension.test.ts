import { expect, it } from 'vitest'
import { Simulation } from './testing/simulation.ts'

const driver = '580.95.05'
const model = { resources: 'gpu=1', min_replicas: 0 }

/** Returns nodes with one GPU each that can suspend, and an idle model on the first. */
async function serving(nodes: number) {
  const sim = await Simulation.create(nodes)
  for (let at = 1; at <= nodes; at++) {
    const gpu = {
      uuid: `GPU-${at}`,
      index: 0,
      vendor: 'nvidia',
      model: 'L4',
      memory: 2 ** 34,
      driver,
    } as const
    sim.world.report(`node-${at}`, { gpuIds: [gpu.uuid], gpus: [gpu] })
    sim.propose({ type: 'node.suspend_test', node: `node-${at}`, driver, failure: null })
  }
  await sim.serve('chat', model)
  sim.until(() => sim.serving('chat').length === 1)
  return sim
}

const replicas = (sim: Simulation, name = 'chat') => sim.view(name).replicas.map(({ state }) => state)

it('suspends a model that yields, and wakes the same replica when the job has ended', async () => {
  const sim = await serving(1)
  sim.train('job')
  sim.until(() => sim.stateOf('job') === 'Running')
  expect([sim.view('chat').state, replicas(sim)]).toEqual(['idle', ['suspended']])
  sim.requests.set('chat', 1)
  sim.run(30)
  expect(replicas(sim)).toEqual(['pending'])
  sim.exit('job')
  sim.until(() => sim.serving('chat').length === 1)
  expect(replicas(sim)).toEqual(['ready'])
})

it('lets two busy models take turns on one GPU without starting a new replica', async () => {
  const sim = await serving(1)
  await sim.serve('code', model)
  sim.requests.set('chat', 1).set('code', 1)
  for (const name of ['code', 'chat', 'code']) sim.until(() => sim.serving(name).length === 1)
  expect([replicas(sim).length, replicas(sim, 'code').length]).toEqual([1, 1])
})

it("starts a new replica on a free GPU if a job has the suspended one's", async () => {
  const sim = await serving(2)
  sim.until(() => replicas(sim)[0] === 'suspended')
  sim.train('job', { constraints: [`node = ${sim.view('chat').replicas[0]?.node}`] })
  sim.until(() => sim.stateOf('job') === 'Running')
  sim.requests.set('chat', 1)
  expect(sim.until(() => sim.serving('chat').length === 1)).toBeLessThan(15)
  expect(replicas(sim)).toEqual(['ready', 'stopped'])
})

it('stops a suspended replica when another revision has been rolled out', async () => {
  const sim = await serving(1)
  sim.until(() => replicas(sim)[0] === 'suspended')
  await sim.serve('chat', { ...model, environment: { image: 'v2' } })
  sim.until(() => sim.serving('chat')[0] === 2)
  sim.run(5)
  expect(replicas(sim)).toEqual(['ready', 'stopped'])
})
