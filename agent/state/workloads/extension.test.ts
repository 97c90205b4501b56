import { expect, it } from 'vitest'
import type { Command } from '../commands.ts'
import { cluster, hour } from '../../cluster/testing/replica.ts'
import { workloadOf } from './queries.ts'

const extend = (id: string, hours: number): Command => ({
  type: 'workload.extend',
  id,
  timeout_seconds: hours * 3600,
})
const at = (hours: number) => new Date(Date.parse('2026-03-10T00:00:00Z') + hours * hour).toISOString()

it("extends a job's time limit idempotently, up to the queue's maximum", () => {
  const replica = cluster([1])
  replica.do({
    type: 'queue.put',
    name: 'day',
    change: { max_runtime_seconds: 8 * 3600, default_runtime_seconds: 3600 },
  })
  replica.submit('a', { gpu: 1, queue: 'day' })
  replica.run('a', 'node-1', ['GPU-1-0'])
  replica.do(extend('a', 3))
  replica.do(extend('a', 3))
  replica.do(extend('a', 2))
  expect(workloadOf(replica.state, 'a')?.limit_seconds).toBe(3 * 3600)
  expect(replica.events.filter((code) => code === 'experiment.extended')).toHaveLength(1)
  expect(replica.refusal(extend('a', 9))).toMatch(
    /^conflict: a cannot be extended: queue day allows at most 8h 0m/,
  )
  replica.end('a', hour)
  expect(replica.refusal(extend('a', 4))).toContain('has already finished')
})

it('refuses to extend a job that would then overlap a reservation, or that has no time limit', () => {
  const replica = cluster([1])
  replica.submit('a', { gpu: 1, timeout_seconds: 3600 })
  replica.run('a', 'node-1', ['GPU-1-0'])
  replica.do({
    type: 'reservation.create',
    id: 'course',
    name: 'course',
    holders: ['team:vision'],
    nodes: ['node-1'],
    gpus: null,
    starts_at: at(5),
    ends_at: at(9),
    over_running: false,
  })
  expect(replica.refusal(extend('a', 6))).toContain(`host-1 is reserved (course) from ${at(5)}`)
  replica.do(extend('a', 4))
  replica.submit('endless', {})
  expect(replica.refusal(extend('endless', 1))).toContain('has no time limit')
})

it("extends a job's time limit on a partly reserved node only if the reservation still fits", () => {
  const replica = cluster([2])
  replica.submit('a', { gpu: 1, timeout_seconds: 3600 })
  replica.run('a', 'node-1', ['GPU-1-0'])
  replica.do({
    type: 'reservation.create',
    id: 'course',
    name: 'course',
    holders: ['team:vision'],
    nodes: ['node-1'],
    gpus: 1,
    starts_at: at(5),
    ends_at: at(9),
    over_running: false,
  })
  replica.do(extend('a', 6))
  replica.submit('b', { gpu: 1, timeout_seconds: 3600 })
  replica.run('b', 'node-1', ['GPU-1-1'])
  expect(replica.refusal(extend('b', 6))).toContain('1 GPU of host-1 is reserved (course)')
  replica.now += 7 * hour
  expect(replica.refusal(extend('a', 8))).toContain('has reached its time limit')
})

it("keeps a job's time limit when the queue's default changes later", () => {
  const replica = cluster([1])
  const setDefaultLimit = (seconds: number) =>
    replica.do({ type: 'queue.put', name: 'default', change: { default_runtime_seconds: seconds } })
  replica.submit('free', {})
  setDefaultLimit(24 * 3600)
  replica.submit('day', {})
  setDefaultLimit(3600)
  const limits = ['free', 'day'].map((id) => workloadOf(replica.state, id)?.limit_seconds)
  expect(limits).toEqual([null, 24 * 3600])
})
