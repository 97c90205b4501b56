import { expect, it } from 'vitest'
import { cluster, hour } from '../cluster/testing/replica.ts'
import { ClusterIndex } from './cluster-index.ts'

it('assumes for scheduling that a task past its time limit will end in one minute', () => {
  const replica = cluster([3])
  const limits = { overdue: 60, soon: 3610, late: 7200 }
  for (const [at, [id, timeout_seconds]] of Object.entries(limits).entries()) {
    replica.submit(id, { gpu: 1, timeout_seconds, grace_seconds: 0 })
    replica.run(id, 'node-1', [`GPU-1-${at}`])
  }
  const now = replica.now + hour
  const releases = [...ClusterIndex.of(replica.state).releases.from(now)]
  expect(releases.map(({ task, at }) => [task.workload, (at - now) / 1000])).toEqual([
    ['soon', 10],
    ['overdue', 60],
    ['late', 3600],
  ])
})
