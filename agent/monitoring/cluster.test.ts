import { expect, it } from 'vitest'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { cluster, day, hour } from '../cluster/testing/replica.ts'
import { clusterFamilies } from './cluster.ts'

it("measures a retried job's queue time from its last attempt, not from its submission", () => {
  const lab = cluster([1])
  const wait = () => {
    const view = {
      status: () => ({ isLeader: true, voters: [] }),
      state: () => lab.state,
      peers: { liveness: () => new Map() },
    }
    const families = clusterFamilies(view as unknown as Cluster, lab.now)
    return families.find(({ name }) => name === 'submarine_cluster_oldest_wait_seconds')?.samples[0]?.value
  }
  lab.submit('e', { retries: { limit: 3, backoff_seconds: 0, max_backoff_seconds: 0 } })
  lab.now += hour
  expect(wait()).toBe(3600)
  lab.run('e', 'node-1')
  lab.end('e', 21 * day, 'Failed')
  lab.now += hour
  expect(wait()).toBe(3600)
})
