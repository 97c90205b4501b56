import { Map as ImmutableMap } from 'immutable'
import { expect, it } from 'vitest'
import type { NodeRow } from '../state/state.ts'
import type { TrackingStore } from '../tracking/store.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { Promotion } from './promotion.ts'

/** Promotes member 2 from member 1, whose tracking batches are trimmed up to index 50. */
function promote({ saved = 50, voters = [1], node = {} }) {
  const cluster = {
    self: { node: 'node-1' },
    peers: { serve: () => undefined },
    status: () => ({ voters, leaving: [], leader: 'node-1', isLeader: true }),
    state: () => ({ tracking: ImmutableMap({ self: { trimmed: 50 } }) }),
    barrier: async () => undefined,
  } as unknown as Cluster
  const tracking = { isUsed: true, replica: { syncAll: async () => new Map([['node-2', saved]]) } }
  const promotion = new Promotion(
    cluster,
    tracking as unknown as TrackingStore,
    async () => void (voters = [2]),
  )
  return promotion.promote({ id: 'node-2', name: 'gpu-2', member: 2, ...node } as NodeRow)
}

it('promotes a node whose run database has all trimmed batches', async () => {
  await expect(promote({})).resolves.toBeUndefined()
})

it.each([
  ['its run database is not up to date', { saved: 49 }],
  ['a tie-breaker cannot be the only voter', { node: { tie_breaker: true } }],
  ['it is drained to be powered off', { node: { cordon: { drain: { power_off: true } } } }],
  ['the cluster has 3 voters', { voters: [1, 3, 4] }],
])('refuses a promotion if %s', async (why, given) => {
  await expect(promote(given)).rejects.toThrow(`Cannot promote gpu-2: ${why}`)
})
