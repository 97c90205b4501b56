import { pino } from 'pino'
import type { Cluster } from '../../cluster/cluster.ts'
import type { RunDatabase } from '../database.ts'
import { Connection } from '../sqlite/connection.ts'
import { type Operation, perform } from '../sqlite/operations.ts'
import { TrackingStore } from '../store.ts'

/** Returns the real store on a database in memory, without threads. It cannot be copied. */
export function trackingInMemory(cluster: Cluster): TrackingStore {
  let db: Connection | undefined
  const call = async (name: Operation, ...args: unknown[]) =>
    structuredClone(perform((db ??= new Connection(':memory:')), name, args))
  return new TrackingStore(
    cluster,
    { isCorrupt: false, call, verify: () => call('applied') } as unknown as RunDatabase,
    pino({ level: 'warn' }),
  )
}
