import { publicAccessOf } from './public-access.ts'
import type { PublicAccessFields } from './rows.ts'
import { theCluster } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { checkKey } from '../nodes/cluster-key.ts'

export function updatePublicAccess(
  tx: Transaction,
  { change }: { change: Partial<PublicAccessFields> },
): void {
  checkKey(tx, change.sealed ?? null)
  tx.put('publicAccess', theCluster, { ...publicAccessOf(tx.state), ...change })
  const { id } = tx.getOrThrow('cluster', theCluster, 'cluster')
  tx.record('cluster.public_access_set', { kind: 'cluster', id }, { who: tx.who })
}
