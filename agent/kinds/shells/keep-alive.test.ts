import { afterEach, beforeEach, expect, it } from 'vitest'
import { detachedGraceSeconds, keepAliveGraceSeconds, parseSpec } from '../../../contract/index.ts'
import { checkRunnable } from '../../api/workloads/compute.ts'
import { admin, World } from '../../api/testing/world.ts'
import { KeepAlives, sweepSeconds } from './keep-alive.ts'

let world: World
let agents: KeepAlives[]
let hasTerminal: (task: string) => Promise<boolean>
beforeEach(async () => {
  hasTerminal = async () => false
  world = await World.create(2)
  agents = world.agents.map((agent) => new KeepAlives(agent, ({ task }) => hasTerminal(task)))
  // The tests count the sweeps, and the real timer would add some on a slow machine.
  for (const agent of agents) agent.stop()
})
afterEach(() => world.close())

function specOf(fields: object) {
  const parsed = parseSpec({ name: 'shell', command: 'bash', ...fields })
  if ('errors' in parsed) throw new Error(parsed.errors.map(({ pointer }) => pointer).join())
  return parsed.spec
}
const submit = (id: string, interactive = true) =>
  world.log.propose(
    { type: 'workload.create', kind: 'experiment', id, owner: 'admin', spec: specOf({ interactive }) },
    admin,
  )
const advanceSeconds = async (seconds: number) => {
  for (let at = 0; at < seconds; at += sweepSeconds) for (const agent of agents) await agent.sweep()
}
const taskOf = (id: string) => world.log.state.tasks.get(`${id}-worker-0`)

it('stops an interactive experiment only after its client disconnects', async () => {
  for (const id of ['pending', 'running', 'attended']) submit(id)
  submit('batch', false)
  world.run('running', 'node-1')
  await advanceSeconds(keepAliveGraceSeconds)
  expect(taskOf('pending')?.state).toBe('Accepted')
  // This agent is not the leader.
  await agents[1]?.renew('attended')
  await advanceSeconds(sweepSeconds)
  expect(taskOf('pending')).toMatchObject({ state: 'Stopped', reason: { code: 'abandoned' } })
  expect(taskOf('running')?.evict).toMatchObject({ then: 'stop', reason: { code: 'abandoned' } })
  expect([taskOf('attended')?.state, taskOf('batch')?.state]).toEqual(['Accepted', 'Accepted'])
})

it("gives an interactive job's client a new grace period to reconnect after a leader election", async () => {
  submit('shell')
  await advanceSeconds(keepAliveGraceSeconds)
  world.log.setLeader('node-2')
  await advanceSeconds(keepAliveGraceSeconds)
  expect(taskOf('shell')?.state).toBe('Accepted')
  await advanceSeconds(sweepSeconds)
  expect(taskOf('shell')?.state).toBe('Stopped')
})

it('keeps a command on a terminal for an hour without a client, but not one that has not started', async () => {
  hasTerminal = async (task) => task.startsWith('started')
  for (const id of ['started', 'waiting']) {
    submit(id)
    world.run(id, 'node-2')
  }
  await advanceSeconds(keepAliveGraceSeconds + sweepSeconds)
  expect(taskOf('waiting')?.evict).toMatchObject({ then: 'stop' })
  await advanceSeconds(detachedGraceSeconds - keepAliveGraceSeconds - sweepSeconds)
  expect(taskOf('started')?.evict).toBeFalsy()
  await advanceSeconds(sweepSeconds)
  expect(taskOf('started')?.evict).toMatchObject({ then: 'stop', reason: { code: 'abandoned' } })
})

it('does not stop an interactive experiment early while its node cannot tell whether it has started', async () => {
  hasTerminal = () => Promise.reject(new Error('the Docker Engine is down'))
  submit('shell')
  world.run('shell', 'node-1')
  await advanceSeconds(detachedGraceSeconds)
  expect(taskOf('shell')?.evict).toBeFalsy()
  await advanceSeconds(sweepSeconds)
  expect(taskOf('shell')?.evict).toMatchObject({ then: 'stop' })
})

it('requires Docker, a single task and no retries for an interactive experiment', () => {
  expect(() => specOf({ interactive: true, array: '1-3', retries: 2 })).toThrow('/array,/retries')
  expect(() => specOf({ interactive: true, roles: { worker: { replicas: 2 } } })).toThrow('/roles')
  for (const node of ['node-1', 'node-2']) world.report(node, { runtimes: ['process'] })
  expect(() => checkRunnable(world.log.state, specOf({ interactive: true }), 'admin')).toThrow(
    'an interactive experiment runs in a container, but no node has a Docker Engine',
  )
})
