import type { CommandOf } from '../commands.ts'
import { theCluster } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'

export function setBandwidth(tx: Transaction, { background }: CommandOf<'bandwidth.set'>): void {
  const cluster = tx.getOrThrow('cluster', theCluster, 'cluster')
  tx.put('cluster', theCluster, { ...cluster, background_rate: background })
  tx.record('cluster.bandwidth_set', { kind: 'cluster', id: cluster.id }, { who: tx.who })
}
