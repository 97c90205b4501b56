import { expect, it } from 'vitest'
import { cluster, hour, type Replica } from '../cluster/testing/replica.ts'
import { finish } from './cluster-index.ts'
import { explainSteps } from './explain.ts'
import { calm } from './surroundings.ts'
import { begin, leave, pass } from './testing/pass.ts'

/** Two GPUs are guaranteed to one team, and borrowed by another team's high-priority job. */
function borrowed(): Replica {
  const replica = cluster([2])
  replica.do({ type: 'quota.put', subject: 'team:vision', change: { guaranteed_gpu: 2 } })
  replica.submit('theirs', { gpu: 2, owner: 'bob', team: 'speech', priority: 'high' })
  expect(pass(replica).placed).toEqual(['theirs'])
  begin(replica, 'theirs')
  replica.now += hour
  return replica
}

it('preempts even a high-priority job to give another team its guaranteed GPUs', () => {
  const replica = borrowed()
  replica.submit('ours', { gpu: 2, team: 'vision', priority: 'low' })
  expect(pass(replica).left).toEqual(['theirs'])
  leave(replica, 'theirs')
  expect(replica.state.tasks.get('theirs-worker-0')?.state).toBe('Queued')
  expect(pass(replica).placed).toEqual(['ours'])
  begin(replica, 'ours')
  replica.now += hour
  expect(pass(replica)).toEqual({ placed: [], left: [] })
})

it("does not preempt a job if some of its GPUs are within its team's guaranteed quota", () => {
  const replica = borrowed()
  const help = () => finish(explainSteps(replica.state, calm(replica.now), 'ours')).help.join()
  replica.do({ type: 'quota.put', subject: 'team:speech', change: { guaranteed_gpu: 1 } })
  replica.submit('ours', { gpu: 1, team: 'vision' })
  expect(pass(replica).left).toEqual([])
  expect(help()).toContain('lower the guarantees of others')
  replica.do({ type: 'quota.put', subject: 'team:speech', change: { guaranteed_gpu: 0 } })
  expect(help()).not.toContain('guarantees')
  expect(pass(replica).left).toEqual(['theirs'])
})

it("gives GPUs freed for a team's guaranteed quota to that team's higher-priority job first", () => {
  const replica = borrowed()
  replica.submit('ours', { gpu: 2, team: 'vision' })
  pass(replica)
  replica.submit('urgent', { gpu: 2, team: 'vision', priority: 'high' })
  leave(replica, 'theirs')
  expect(pass(replica).placed).toEqual(['urgent'])
})

it('preempts one job for a user with one guaranteed GPU, even if their array job wants three', () => {
  const replica = cluster([2])
  replica.do({ type: 'quota.put', subject: 'user:bob', change: { guaranteed_gpu: 1 } })
  for (const id of ['one', 'two']) replica.submit(id, { gpu: 1 })
  expect(pass(replica).placed).toEqual(['one', 'two'])
  for (const id of ['one', 'two']) begin(replica, id)
  replica.now += hour
  replica.submit('sweep', { gpu: 1, owner: 'bob', replicas: 3, array: { indices: [0, 1, 2] } })
  const { left } = pass(replica)
  expect(left).toHaveLength(1)
  leave(replica, left[0] ?? '')
  expect(pass(replica)).toEqual({ placed: ['sweep'], left: [] })
})
