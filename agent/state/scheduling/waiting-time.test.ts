import { expect, it } from 'vitest'
import { cluster, hour, type Replica } from '../../cluster/testing/replica.ts'

const waits = ({ state }: Replica, id: string) => {
  const row = state.ledger.find(({ name }) => name === id)
  return [row?.gpu_starts, row?.wait_seconds, row?.max_wait_seconds]
}

it('counts the wait of a gang once, and not that of a job without GPUs', () => {
  const replica = cluster([2])
  replica.submit('a', { gpu: 1, replicas: 2 })
  replica.submit('cpu')
  replica.now += hour
  replica.place(
    'a',
    [0, 1].map((n) => [`a-worker-${n}`, 'node-1', [`GPU-1-${n}`]]),
  )
  replica.run('cpu', 'node-1')
  expect(waits(replica, 'a')).toEqual([1, 3600, 3600])
  expect(replica.state.ledger.size).toBe(1)
})

it('does not count an earlier attempt or the retry delay as waiting', () => {
  const replica = cluster([1])
  replica.submit('a', { gpu: 1, retries: { limit: 1, backoff_seconds: 600, max_backoff_seconds: 600 } })
  replica.now += 50_000
  replica.run('a', 'node-1', ['GPU-1-0'])
  replica.end('a', hour, 'Failed')
  replica.now += 620_000
  replica.run('a', 'node-1', ['GPU-1-0'])
  expect(waits(replica, 'a')).toEqual([2, 70, 50])
})

it('does not count the wait for a dependency', () => {
  const replica = cluster([1])
  replica.submit('first')
  replica.submit('a', { gpu: 1, after: ['first'] })
  replica.run('first', 'node-1')
  replica.end('first', 55 * hour)
  replica.do({ type: 'workload.end_wait', id: 'a', seen: [], result: { pinned: {} } })
  replica.now += 400_000
  replica.run('a', 'node-1', ['GPU-1-0'])
  expect(waits(replica, 'a')).toEqual([1, 400, 400])
})

it.each([
  [1, 10],
  [2, 3610],
])('counts the wait in an array with limit %i from when a slot was free', (limit, seconds) => {
  const replica = cluster([1])
  replica.submit('a', { gpu: 1, array: { indices: [0, 1, 2], limit } })
  replica.run('a', 'node-1', ['GPU-1-0'])
  replica.end('a', hour)
  replica.now += 10_000
  replica.place('a', [['a-worker-1', 'node-1', ['GPU-1-0']]])
  expect(waits(replica, 'a')).toEqual([2, seconds, seconds])
})
