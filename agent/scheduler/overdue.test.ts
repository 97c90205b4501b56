import { expect, it } from 'vitest'
import { reasonView } from '../../contract/messages/cluster.ts'
import { cluster, day, hour, type Replica } from '../cluster/testing/replica.ts'
import { finish } from './cluster-index.ts'
import { explainSteps } from './explain.ts'
import { calm } from './surroundings.ts'
import { begin, leave, pass, passAndTell } from './testing/pass.ts'

const low = { gpu: 1, priority: 'low' } as const
const high = { gpu: 1, priority: 'high', owner: 'bob' } as const

function current(gpus: number): Replica {
  const replica = cluster([gpus])
  return replica
}

/**
 * Keeps high-priority jobs pending for some days. Every job needs six hours, and starts again if it is preempted.
 * Returns the day on which each other job finished.
 */
function underPressure(replica: Replica, days: number): Record<string, number> {
  const start = replica.now
  const running = new Map<string, number>()
  const finished = {} as Record<string, number>
  const isWaiting = (id: string) => replica.state.workloads.get(id)?.started_at === null
  for (let next = 0; replica.now < start + days * day; replica.now += hour) {
    for (const [id, since] of running) {
      if (replica.now - since < 6 * hour) continue
      replica.end(id, 0)
      running.delete(id)
      if (!id.startsWith('high')) finished[id] = Math.floor((replica.now - start) / day)
    }
    while (!isWaiting(`high-${next - 1}`) || !isWaiting(`high-${next - 2}`))
      replica.submit(`high-${next++}`, high)
    const { placed, left } = pass(replica)
    for (const id of left) {
      leave(replica, id)
      running.delete(id)
    }
    for (const id of placed) {
      begin(replica, id)
      running.set(id, replica.now)
    }
  }
  return finished
}

it('finishes a low-priority job after four days of an endless stream of high-priority jobs', () => {
  const replica = current(1)
  replica.submit('patient', low)
  expect(underPressure(replica, 6)).toEqual({ patient: 4 })
})

it('frees a whole node for a large low-priority job while small high-priority jobs keep arriving', () => {
  const replica = current(2)
  replica.submit('large', { ...low, gpu: 2 })
  replica.now += 3 * day
  replica.submit('high-early', high)
  replica.run('high-early', 'node-1', ['GPU-1-0'])
  replica.now += day
  replica.submit('high-late', high)
  expect(passAndTell(replica)).toEqual([])
  expect(reasonView(replica.state.workloads.get('high-late')?.reason)?.message).toContain('is held for')
  expect(finish(explainSteps(replica.state, calm(replica.now), 'large'))).toMatchObject({ position: 1 })
  expect(replica.state.workloads.get('large')?.reason?.code).toBe('next_in_line')
  replica.end('high-early', hour)
  expect(passAndTell(replica)).toEqual(['large'])
})

it('does not block high-priority jobs for an overdue job that waits for a task that may never end', () => {
  const replica = current(2)
  replica.submit('server', { gpu: 1, owner: 'eve' })
  replica.run('server', 'node-1', ['GPU-1-0'])
  replica.submit('large', { ...low, gpu: 2 })
  replica.now += 4 * day
  replica.submit('urgent', high)
  expect(pass(replica).placed).toEqual(['urgent'])
})

it("lets only one job of a user's low-priority backlog go first in four days", () => {
  const replica = current(1)
  for (let n = 0; n < 5; n++) replica.submit(`bulk-${n}`, { ...low, cpu: n + 1 })
  replica.submit('other', { ...low, owner: 'eve' })
  expect(underPressure(replica, 10)).toEqual({ 'bulk-0': 4, other: 4, 'bulk-1': 8 })
})

it("lets a user's next job go first if the oldest cannot run, and the oldest as soon as it can", () => {
  const replica = current(1)
  replica.submit('stuck', { ...low, team: 'vision' })
  const setQuota = (gpu: number) =>
    replica.do({ type: 'quota.put', subject: 'team:vision', change: { limits: { gpu } } })
  setQuota(0)
  replica.now += hour
  replica.submit('next', low)
  replica.now += 4 * day
  replica.submit('urgent', high)
  expect(pass(replica).placed).toEqual(['next'])
  begin(replica, 'next')
  replica.end('next', hour)
  setQuota(1)
  expect(pass(replica).placed).toEqual(['stuck'])
})

it('stops preempting a job once its waits add up to four days', () => {
  const replica = current(1)
  replica.submit('patient', low)
  const preempted = [1, 2, 3].map((round) => {
    expect(pass(replica).placed).toEqual(['patient'])
    begin(replica, 'patient')
    replica.now += hour
    replica.submit(`high-${round}`, high)
    if (!pass(replica).left.length) return false
    leave(replica, 'patient')
    pass(replica)
    begin(replica, `high-${round}`)
    replica.end(`high-${round}`, 2.5 * day)
    return true
  })
  expect(preempted).toEqual([true, true, false])
  const reason = { code: 'preempted', text: 'forced' }
  expect(() =>
    replica.do({
      type: 'workload.preempt',
      id: 'high-3',
      victims: [{ workload: 'patient' }],
      reason,
    } as never),
  ).toThrow('overdue')
})

it('still preempts a low-priority job that is old only because it has run for long', () => {
  const replica = current(1)
  replica.submit('long', low)
  for (const round of [1, 2]) {
    pass(replica)
    begin(replica, 'long')
    replica.now += 5 * day
    replica.submit(`high-${round}`, high)
    expect(pass(replica).left).toEqual(['long'])
    leave(replica, 'long')
    pass(replica)
    begin(replica, `high-${round}`)
    replica.end(`high-${round}`, hour)
  }
})

it('does not block high-priority jobs for an overdue job that waits for a distant time limit', () => {
  const replica = current(2)
  replica.submit('blocker', { gpu: 1, owner: 'bob', timeout_seconds: 300 * 86_400 })
  replica.run('blocker', 'node-1', ['GPU-1-0'])
  replica.submit('large', { ...low, gpu: 2, owner: 'eve' })
  replica.now += 4 * day
  replica.submit('urgent', high)
  expect(pass(replica).placed).toEqual(['urgent'])
})

it('still holds capacity within its priority for an overdue job that waits for a task that may never end', () => {
  const replica = current(2)
  replica.submit('long', { gpu: 1, owner: 'eve' })
  replica.run('long', 'node-1', ['GPU-1-0'])
  replica.submit('large', { gpu: 2 })
  replica.now += 4 * day
  replica.submit('small', { gpu: 1, owner: 'eve' })
  expect(pass(replica).placed).toEqual([])
})

it('still preempts for a high-priority job while many overdue jobs cannot start', () => {
  const replica = current(2)
  replica.submit('server', { gpu: 1, owner: 'eve' })
  replica.run('server', 'node-1', ['GPU-1-0'])
  replica.submit('filler', low)
  replica.run('filler', 'node-1', ['GPU-1-1'])
  for (let n = 1; n <= 8; n++) replica.submit(`large-${n}`, { ...low, gpu: 2, cpu: n, owner: 'eve' })
  replica.now += 4 * day
  replica.submit('urgent', high)
  expect(pass(replica).left).toEqual(['filler'])
})

it.each([
  ["another user's task of 23 hours", 'bob', 23, []],
  ["another user's task of 25 hours", 'bob', 25, ['urgent']],
  ["its owner's new task", 'eve', 1, ['urgent']],
])('limits the hold of an overdue job that waits for %s', (_, owner, hours, placed) => {
  const replica = current(2)
  replica.submit('large', { ...low, gpu: 2, owner: 'eve' })
  replica.now += 4 * day
  replica.submit('blocker', { gpu: 1, owner })
  replica.run('blocker', 'node-1', ['GPU-1-0'])
  replica.now += hours * hour
  replica.submit('urgent', high)
  expect(pass(replica).placed).toEqual(placed)
})
