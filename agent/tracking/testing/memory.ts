import { pino } from 'pino'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { RunDatabase } from '../database.ts'
import { Backlog } from '../spool/backlog.ts'
import { Connection } from '../sqlite/connection.ts'
import { type Operation, perform } from '../sqlite/operations.ts'
import { TrackingStore } from '../store.ts'

export function backlogInMemory(): Backlog {
  const records = new Map<number, string>()
  return new Backlog({
    last: async () => 0,
    add: async (added) => added.forEach((record) => records.set(...record)),
    after: async (sequence) => [...records].filter(([one]) => one > sequence),
    remove: async (sequences) => sequences.forEach((one) => records.delete(one)),
  })
}

/** Returns the real store on a database in memory, without threads. It cannot be copied. */
export function trackingInMemory(cluster: Cluster): TrackingStore {
  let db: Connection | undefined
  const call = async (name: Operation, ...args: unknown[]) =>
    structuredClone(perform((db ??= new Connection(':memory:')), name, args))
  const segments = {
    isEmpty: true,
    follow: () => undefined,
    after: async () => undefined,
    sweep: async () => undefined,
  }
  return new TrackingStore(
    cluster,
    {
      isCorrupt: false,
      directory: '/nonexistent',
      segments,
      call,
      verify: () => call('applied'),
    } as unknown as RunDatabase,
    backlogInMemory(),
    pino({ level: 'warn' }),
  )
}
