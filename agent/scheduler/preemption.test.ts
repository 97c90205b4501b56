import { expect, it } from 'vitest'
import { cluster, hour, type Replica } from '../cluster/testing/replica.ts'
import { pass } from './testing/pass.ts'

/** Runs the placed tasks for an hour. */
function run(replica: Replica): void {
  for (const { id, state } of replica.state.tasks.values())
    if (state === 'Starting') replica.report(id, 'Running', { started_at: replica.at })
  replica.now += hour
}

/** Fills all GPUs of a node with a low-priority array job. */
function sweep(gpus: number): Replica {
  const replica = cluster([gpus])
  const indices = Array.from({ length: gpus }, (_, at) => at)
  replica.submit('sweep', { gpu: 1, replicas: gpus, priority: 'low', array: { indices } })
  expect(pass(replica).placed).toEqual(['sweep'])
  run(replica)
  return replica
}

/** Submits a high-priority job, and returns whether it preempts a task of the array. */
function preempts(replica: Replica, id: string): boolean {
  replica.submit(id, { gpu: 1, priority: 'high', owner: 'bob' })
  const { left } = pass(replica)
  for (const task of replica.state.tasks.values())
    if (task.evict) replica.report(task.id, 'Stopped', { finished_at: replica.at })
  expect(pass(replica).placed).toEqual(left.length ? [id] : [])
  run(replica)
  return left.length > 0
}

it('limits the number of preemptions per task of an array job, not for the whole job', () => {
  const replica = sweep(4)
  for (const id of ['first', 'second', 'third', 'fourth']) expect(preempts(replica, id)).toBe(true)
})

it('preempts the same array task at most twice a day', () => {
  const replica = sweep(1)
  for (const id of ['first', 'second']) {
    expect(preempts(replica, id)).toBe(true)
    replica.end(id, 0)
    expect(pass(replica).placed).toEqual(['sweep'])
    run(replica)
  }
  expect(preempts(replica, 'third')).toBe(false)
  replica.now += 24 * hour
  expect(pass(replica).left).toEqual(['sweep'])
})
