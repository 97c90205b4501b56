import { expect, it } from 'vitest'
import { cluster, GiB, hour, type Replica } from '../cluster/testing/replica.ts'
import { begin, leave, pass } from './testing/pass.ts'
import { because } from '../cluster/testing/reasons.ts'

/** Runs two low-priority jobs for an hour. */
function running(replica: Replica, needs: { gpu?: number; cpu?: number }): Replica {
  for (const id of ['low-1', 'low-2']) replica.submit(id, { ...needs, owner: 'eve', priority: 'low' })
  expect(pass(replica).placed).toEqual(['low-1', 'low-2'])
  for (const id of ['low-1', 'low-2']) begin(replica, id)
  replica.now += hour
  return replica
}

it('starts a CPU job on a node where a preempting job still waits for GPUs', () => {
  const replica = running(cluster([2]), { gpu: 1 })
  replica.submit('two', { gpu: 2 })
  for (const id of pass(replica).left) leave(replica, id)
  replica.submit('urgent', { gpu: 1, priority: 'high' })
  expect(pass(replica).placed).toEqual(['urgent'])
  replica.submit('none', { owner: 'bob' })
  expect(pass(replica).placed).toEqual(['none'])
})

it('reserves capacity freed by preemption for the jobs that caused the preemption', () => {
  const replica = running(cluster([0, 0], { cpu: 8 }), { cpu: 4 })
  // Bob has less usage, so he is scheduled first. He must not take the capacity that was freed for Ana.
  replica.submit('used', { cpu: 8 })
  replica.run('used', 'node-2')
  replica.now += hour
  for (const n of [1, 2]) {
    replica.submit(`mine-${n}`, { cpu: 4 })
    replica.do({
      type: 'workload.preempt',
      id: `mine-${n}`,
      victims: [{ workload: `low-${n}` }],
      reason: because('preempted', 'of a higher class'),
      nominate: [{ task: `mine-${n}-worker-0`, node: 'node-1', gpus: [] }],
    })
  }
  for (const n of [1, 2]) leave(replica, `low-${n}`)
  replica.submit('other', { cpu: 4, owner: 'bob' })
  expect(pass(replica).placed).toEqual(['mine-1', 'mine-2'])
})

it('places fractional GPU jobs only on GPUs that are not reserved', () => {
  const replica = cluster([1, 1], { shared: true })
  const at = (ms: number) => new Date(replica.now + ms).toISOString()
  replica.do({
    type: 'reservation.create',
    id: 'r',
    name: 'course',
    nodes: ['node-1'],
    gpus: 1,
    holders: ['user:bob'],
    starts_at: at(hour),
    ends_at: at(2 * hour),
    over_running: false,
  })
  const share = (id: string) => {
    const resources = { cpu: 1, memory: GiB, gpu: 1, disk: 0 }
    const worker = { replicas: 1, resources, gpu: { share: 10 * GiB }, command: ['true'], env: {} }
    replica.submit(id, { roles: { worker } })
  }
  for (const id of ['a', 'b', 'c', 'd', 'e']) share(id)
  expect(pass(replica).placed).toEqual(['a', 'b', 'c', 'd'])
  expect(replica.state.tasks.get('a-worker-0')?.node).toBe('node-2')
})

it('waits for a preempted job to stop before preempting another, unless the node is unreachable', () => {
  const replica = running(cluster([1, 1]), { gpu: 1 })
  replica.submit('one', { gpu: 1 })
  const [victim = ''] = pass(replica).left
  for (let minutes = 0; minutes < 60; minutes += 4) {
    replica.now += 4 * 60_000
    expect(pass(replica)).toEqual({ placed: [], left: [] })
  }
  const node = replica.state.tasks.get(`${victim}-worker-0`)?.node
  const withNodeDown = (id: string) => (id === node ? 'unreachable' : 'ready')
  expect(pass(replica, { liveness: withNodeDown }).left).toHaveLength(1)
  leave(replica, victim)
  expect(pass(replica).placed).toEqual(['one'])
})

it('preempts jobs on one node for several pending jobs in a single pass', () => {
  const replica = running(cluster([2]), { gpu: 1 })
  for (const id of ['one', 'two']) replica.submit(id, { gpu: 1 })
  expect(pass(replica).left.toSorted()).toEqual(['low-1', 'low-2'])
  for (const id of ['low-1', 'low-2']) leave(replica, id)
  expect(pass(replica).placed).toEqual(['one', 'two'])
})
