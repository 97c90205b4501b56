import { expect, it } from 'vitest'
import { cluster } from '../../cluster/testing/replica.ts'
import { workloadOf } from '../workloads.ts'

it.each([
  [3, { gpu: 1 }, 120],
  [3, { gpu: 1, grace_seconds: 0 }, 0],
  [3, {}, 10],
  [2, { gpu: 1 }, 10],
])('at format level %i, a job with %j has a grace period of %i s', (state_level, asked, seconds) => {
  const replica = cluster([1])
  const nodes = replica.state.nodes.map((node) => ({
    ...node,
    inventory: { ...node.inventory!, state_level },
  }))
  replica.state = { ...replica.state, nodes }
  replica.submit('job', asked)
  expect(workloadOf(replica.state, 'job')?.grace_seconds).toBe(seconds)
})
