import { expect, it } from 'vitest'
import { reasonView } from '../../contract/messages/cluster.ts'
import { cluster, hour, type Replica } from '../cluster/testing/replica.ts'
import { ClusterIndex, finish } from './cluster-index.ts'
import { plan, planSteps } from './plan.ts'
import { calm } from './surroundings.ts'
import type { UpdateScope } from './reason-updates.ts'
import { begin, pass, passAndTell } from './testing/pass.ts'

it('an array of which one task pauses and another lacks room is told once, not by every pass', () => {
  const replica = cluster([1])
  const retries = { limit: 1, backoff_seconds: 60, max_backoff_seconds: 60 }
  replica.submit('sweep', { gpu: 1, replicas: 2, array: { indices: [0, 1] }, retries })
  passAndTell(replica)
  begin(replica, 'sweep')
  replica.end('sweep', hour, 'Failed')
  replica.submit('urgent', { gpu: 1, priority: 'high' })
  expect(passAndTell(replica)).toEqual(['urgent'])
  expect(plan(replica.state, calm(replica.now)).wait).toEqual([])
})

it('a pending reason does not name private work, even of the same owner', () => {
  const replica = cluster([2])
  replica.submit('first', { gpu: 1 })
  replica.run('first', 'node-1', ['GPU-1-0'])
  replica.submit('secret', { gpu: 2 })
  replica.now += hour
  replica.submit('mine', { gpu: 1 })
  replica.submit('open', { gpu: 1 })
  replica.do({ type: 'workload.share', id: 'open', sharing: { visibility: 'everyone', shares: [] } })
  passAndTell(replica)
  const told = (id: string) => reasonView(replica.state.workloads.get(id)?.reason)?.message
  expect(told('mine')).toContain('held for a job of ana')
  expect(told('open')).toContain('held for a job of ana')
})

/** So many small ones were told that there is no room; then a GPU came free, which is kept for the large one. */
function keptFrom(small: number): Replica {
  const replica = cluster([2])
  for (const id of ['long', 'short']) {
    replica.submit(id, { gpu: 1 })
    pass(replica)
    begin(replica, id)
  }
  replica.submit('large', { gpu: 2 })
  for (let at = 0; at < small; at++) replica.submit(`small-${at}`, { gpu: 1 })
  passAndTell(replica)
  replica.end('short', hour)
  return replica
}

function told({ state, now }: Replica, updateReasons: UpdateScope): string[] {
  const { wait } = finish(planSteps(finish(ClusterIndex.build(state)), state, calm(now), { updateReasons }))
  return wait.filter(({ workload }) => workload !== 'large').map(({ reason }) => reason.code)
}

it('in a short queue all are told at once that the room is kept for another', () => {
  expect(told(keptFrom(3), 'cause')).toEqual(['behind', 'behind', 'behind'])
})

it('in a long one that waits until all sentences are made anew', () => {
  const replica = keptFrom(100)
  expect(told(replica, 'cause')).toEqual([])
  expect(told(replica, 'all')).toEqual(Array(100).fill('behind'))
})

it('so it does when a quota is reached, as happens with every start to whoever is at their limit', () => {
  const replica = keptFrom(100)
  replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits: { gpu: 1 } } })
  expect(told(replica, 'cause')).toEqual([])
  expect(told(replica, 'all')).toEqual(Array(100).fill('over_quota'))
})

it('but a newcomer is told at once, and so is a cause that lasts', () => {
  const replica = keptFrom(100)
  replica.submit('small-new', { gpu: 1 })
  expect(told(replica, 'cause')).toEqual(['behind'])
  replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits: { gpu_hours_month: 1 } } })
  expect(told(replica, 'cause')).toEqual(Array(101).fill('budget_used'))
})

/** All four GPUs are held; behind a large one wait many of two sizes, and all were told. */
function full(): Replica {
  const replica = cluster([4])
  for (const id of ['a', 'b', 'c', 'd']) {
    replica.submit(id, { gpu: 1, timeout_seconds: 36_000 })
    pass(replica)
    begin(replica, id)
  }
  replica.submit('large', { gpu: 4, priority: 'high' })
  for (let at = 0; at < 60; at++) replica.submit(`pair-${at}`, { gpu: 2 })
  replica.submit('brief', { gpu: 1, timeout_seconds: 60 })
  passAndTell(replica)
  return replica
}

it('in a long queue of which most find no room, the one that does still fills a gap', () => {
  const replica = full()
  replica.end('a', 1000)
  const { state, now } = replica
  const { place } = finish(planSteps(ClusterIndex.of(state), state, calm(now), { updateReasons: 'cause' }))
  expect(place.map(({ workload }) => workload)).toEqual(['brief'])
})

it('and those who find none are told at once that their budget is used up', () => {
  const replica = full()
  replica.submit('other', { gpu: 4, priority: 'high', owner: 'ben' })
  passAndTell(replica)
  replica.now += hour
  replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits: { gpu_hours_month: 1 } } })
  expect(told(replica, 'cause')).toEqual(Array(61).fill('budget_used'))
})
