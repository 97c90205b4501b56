import { expect, it } from 'vitest'
import { cluster } from '../../cluster/testing/replica.ts'
import { workloadOf } from '../workloads/queries.ts'

it.each([
  [{ gpu: 1 }, 120],
  [{ gpu: 1, grace_seconds: 0 }, 0],
  [{}, 10],
])('a job with %j has a grace period of %i s', (asked, seconds) => {
  const replica = cluster([1])
  replica.submit('job', asked)
  expect(workloadOf(replica.state, 'job')?.grace_seconds).toBe(seconds)
})
