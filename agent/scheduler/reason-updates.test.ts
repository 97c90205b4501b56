import { expect, it } from 'vitest'
import { reasonView } from '../../contract/messages/cluster.ts'
import { cluster, hour, type Replica } from '../cluster/testing/replica.ts'
import { ClusterIndex, finish } from './cluster-index.ts'
import { plan, planSteps } from './plan.ts'
import { calm } from './surroundings.ts'
import type { UpdateScope } from './reason-updates.ts'
import { begin, pass, passAndTell } from './testing/pass.ts'

it("keeps an array job's pending reason stable when its tasks wait for different causes", () => {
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

it('never names a private job in a pending reason, even for the same owner', () => {
  const replica = cluster([2])
  replica.submit('first', { gpu: 1 })
  replica.run('first', 'node-1', ['GPU-1-0'])
  replica.submit('secret', { gpu: 2 })
  replica.now += hour
  replica.submit('mine', { gpu: 1 })
  replica.submit('open', { gpu: 1 })
  replica.do({ type: 'workload.share', id: 'open', sharing: { visibility: 'everyone', shares: [] } })
  passAndTell(replica)
  const reasonOf = (id: string) => reasonView(replica.state.workloads.get(id)?.reason)?.message
  expect(reasonOf('mine')).toContain('held for a job of ana')
  expect(reasonOf('open')).toContain('held for a job of ana')
})

/** Queues `small` jobs behind a large one in a full cluster. Then frees one GPU, which is held for the large job. */
function queueBehindLargeJob(small: number): Replica {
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

function updatedReasons({ state, now }: Replica, updateReasons: UpdateScope): string[] {
  const { wait } = finish(planSteps(finish(ClusterIndex.build(state)), state, calm(now), { updateReasons }))
  return wait.filter(({ workload }) => workload !== 'large').map(({ reason }) => reason.code)
}

it("updates every job's pending reason immediately when few jobs are queued", () => {
  expect(updatedReasons(queueBehindLargeJob(3), 'cause')).toEqual(['behind', 'behind', 'behind'])
})

it('updates the pending reasons of jobs only periodically when many jobs are queued', () => {
  const replica = queueBehindLargeJob(100)
  expect(updatedReasons(replica, 'cause')).toEqual([])
  expect(updatedReasons(replica, 'all')).toEqual(Array(100).fill('behind'))
})

it('marks pending jobs as over quota only periodically when many jobs are queued', () => {
  const replica = queueBehindLargeJob(100)
  replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits: { gpu: 1 } } })
  expect(updatedReasons(replica, 'cause')).toEqual([])
  expect(updatedReasons(replica, 'all')).toEqual(Array(100).fill('over_quota'))
})

it('shows why a job is pending immediately if the job is new or its budget is exhausted', () => {
  const replica = queueBehindLargeJob(100)
  replica.submit('small-new', { gpu: 1 })
  expect(updatedReasons(replica, 'cause')).toEqual(['behind'])
  replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits: { gpu_hours_month: 1 } } })
  expect(updatedReasons(replica, 'cause')).toEqual(Array(101).fill('budget_used'))
})

/** All four GPUs are in use. Many jobs of two sizes wait behind a large job, and all have a pending reason. */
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

it('backfills a short job from a long queue in which most jobs do not fit', () => {
  const replica = full()
  replica.end('a', 1000)
  const { state, now } = replica
  const { place } = finish(planSteps(ClusterIndex.of(state), state, calm(now), { updateReasons: 'cause' }))
  expect(place.map(({ workload }) => workload)).toEqual(['brief'])
})

it("shows an exhausted budget as a job's pending reason at once, even if no node is free", () => {
  const replica = full()
  replica.submit('other', { gpu: 4, priority: 'high', owner: 'ben' })
  passAndTell(replica)
  replica.now += hour
  replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits: { gpu_hours_month: 1 } } })
  expect(updatedReasons(replica, 'cause')).toEqual(Array(61).fill('budget_used'))
})
