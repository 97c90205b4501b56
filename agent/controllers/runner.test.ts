import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { admin, World } from '../api/testing/world.ts'
import type { Controller } from './controller.ts'
import { drainController } from './drains.ts'
import { ControllerRunner } from './runner.ts'

let world: World
let runner: ControllerRunner
const warn = vi.fn()
beforeEach(async () => {
  world = await World.create(1)
  vi.useFakeTimers({ now: world.now })
})
afterEach(async () => {
  await runner.stop()
  vi.useRealTimers()
  warn.mockClear()
  await world.close()
})

const start = (controller: Controller) =>
  void (runner = new ControllerRunner({ cluster: world.cluster, controllers: [controller], log: { warn } }))

/** Starts a controller that reconciles users. */
function startWith(reconcile: Controller['reconcile']) {
  const spy = vi.fn(reconcile)
  start({
    name: 'test',
    all: ({ users }) => users.keys(),
    affected: ({ changed }) => changed.get('users') ?? [],
    reconcile: spy,
  })
  return () => spy.mock.calls.map(([, id]) => id)
}

test('runs a controller on all objects at startup, then once on each changed object', async () => {
  const ids = startWith(() => ({}))
  await vi.advanceTimersByTimeAsync(0)
  world.addUser('ana')
  world.log.propose({ type: 'user.edit', name: 'ana', change: { role: 'viewer' } }, admin)
  await vi.advanceTimersByTimeAsync(60_000)
  expect(ids()).toEqual(['admin', 'ana'])
})

test('runs controllers only on the Raft leader, and rechecks all objects after re-election', async () => {
  const ids = startWith((_state, _id, now) => ({ runAt: now + 1000 }))
  await vi.advanceTimersByTimeAsync(1500)
  expect(ids()).toEqual(['admin', 'admin'])
  world.log.setLeader('node-2')
  world.addUser('ana')
  await vi.advanceTimersByTimeAsync(60_000)
  expect(ids()).toHaveLength(2)
  world.log.setLeader('node-1')
  await vi.advanceTimersByTimeAsync(0)
  expect(ids().slice(2).sort()).toEqual(['admin', 'ana'])
})

test("retries a controller's rejected Raft command without blocking its other commands", async () => {
  const ids = startWith(() => ({
    commands: [
      { type: 'workload.stop', id: 'missing' },
      { type: 'team.put', name: 'vision', change: {} },
    ],
  }))
  // The retries come after 250, 750, 1750 and 3750 ms.
  await vi.advanceTimersByTimeAsync(3000)
  expect(ids()).toHaveLength(4)
  expect(world.log.state.teams.has('vision')).toBe(true)
  expect(warn).not.toHaveBeenCalled()
})

test("logs a controller's exception, and continues with the other objects", async () => {
  world.addUser('ana')
  const ids = startWith((_state, id) => (id === 'admin' ? expect.unreachable() : {}))
  await vi.advanceTimersByTimeAsync(0)
  expect(ids().sort()).toEqual(['admin', 'ana'])
  expect(warn).toHaveBeenCalledOnce()
})

test('evicts the tasks of a draining node at the drain deadline, and not before', async () => {
  const id = 'exp-1'
  world.submit(id)
  world.run(id)
  start(drainController)
  world.log.propose(
    {
      type: 'node.drain',
      node: 'node-1',
      reason: '',
      deadline: new Date(world.now + 60_000).toISOString(),
      grace_seconds: null,
      power_off: false,
    },
    admin,
  )
  const eviction = () => world.log.state.tasks.get(`${id}-worker-0`)?.evict
  await vi.advanceTimersByTimeAsync(55_000)
  expect(eviction()).toBeFalsy()
  await vi.advanceTimersByTimeAsync(10_000)
  expect(eviction()).toMatchObject({ cause: 'drained' })
})

test('runs one controller action per object at a time, without delaying other objects', async () => {
  const slow = Promise.withResolvers<void>()
  const ids = startWith(() => ({ effect: () => slow.promise }))
  await vi.advanceTimersByTimeAsync(0)
  world.addUser('ana')
  await vi.advanceTimersByTimeAsync(0)
  world.log.propose({ type: 'user.edit', name: 'ana', change: { role: 'viewer' } }, admin)
  await vi.advanceTimersByTimeAsync(60_000)
  expect(ids()).toEqual(['admin', 'ana'])
  slow.resolve()
  await vi.advanceTimersByTimeAsync(60_000)
  expect(ids()).toEqual(['admin', 'ana', 'ana'])
})
