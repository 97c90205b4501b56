import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { admin, World } from '../api/testing/world.ts'
import { Planner } from './planner.ts'
import { calm } from '../scheduler/surroundings.ts'

let world: World
beforeEach(async () => {
  world = await World.create(1)
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'] })
})
afterEach(async () => {
  vi.useRealTimers()
  await world.close()
})

it('reruns the scheduler when the cluster state changes, but not when a placement is rejected', async () => {
  const starts_at = '2026-03-01T10:00:00.000Z'
  const ends_at = '2026-03-01T12:00:00.000Z'
  const course = {
    id: 'r',
    name: 'course',
    nodes: ['node-1'],
    gpus: null,
    holders: ['user:ana'],
    over_running: false,
  }
  world.log.propose({ type: 'reservation.create', ...course, starts_at, ends_at }, admin)
  world.submit('e')
  const refused: object[] = []
  const planner = new Planner({
    cluster: world.cluster,
    // The reservation has ended by the planner's clock, but not by the log's clock.
    surroundings: () => calm(Date.parse(ends_at)),
    log: { warn: (fields) => refused.push(fields) },
  })
  await vi.advanceTimersByTimeAsync(4000)
  expect(refused).toMatchObject([{ command: 'workload.place' }])
  world.submit('other')
  await vi.advanceTimersByTimeAsync(500)
  expect(refused).toHaveLength(3)
  planner.stop()
})
