import type { Cluster } from '../../cluster-interface/cluster.ts'
import { endpointOf, startFailureOf } from '../../state/resources/endpoints.ts'
import type { Load, Loads } from './controller.ts'

/** One gateway's requests to an endpoint since its last report. */
export interface DemandReport {
  readonly endpoint: string
  /** The average number of requests in flight, including those that wait for a replica. */
  readonly average: number
  readonly hasArrivals: boolean
}

interface Entry {
  readonly gateways: Map<string, DemandReport & { readonly at: number }>
  /** When at least `index + 1` replicas were last needed. */
  readonly neededAt: number[]
  smoothed: number
  needed: number
  updatedAt: number
  requestedAt: number
}

/** A gateway that has not reported for this many ms has no requests. */
const reportValidMs = 3000
/** The time constant of the load's moving average, in ms. A shorter burst adds few replicas. */
const smoothingMs = 5000

/** The leader's record of the load on each endpoint. It is not replicated: a new leader starts the idle periods again. */
export class LoadTable implements Loads {
  readonly #cluster: Pick<Cluster, 'state' | 'status'>
  readonly #now: () => number
  readonly #entries = new Map<string, Entry>()
  readonly #listeners = new Set<(endpoint: string) => void>()
  #term = -1
  #leadingSince = 0

  constructor(cluster: Pick<Cluster, 'state' | 'status'>, now: () => number = Date.now) {
    this.#cluster = cluster
    this.#now = now
  }

  add(gateway: string, reports: readonly DemandReport[]): void {
    const state = this.#cluster.state()
    const now = this.#now()
    for (const id of this.#entries.keys()) if (!endpointOf(state, id)) this.#entries.delete(id)
    for (const report of reports) {
      const row = endpointOf(state, report.endpoint)
      if (!row) continue
      const entry = this.#entries.get(row.id) ?? emptyEntry()
      this.#entries.set(row.id, entry)
      entry.gateways.set(gateway, { ...report, at: now })
      if (report.hasArrivals) entry.requestedAt = now
      const active = [...entry.gateways.values()].filter(
        ({ at, average, hasArrivals }) => now - at < reportValidMs && (average > 0 || hasArrivals),
      )
      const total = active.reduce((sum, { average }) => sum + average, 0)
      const elapsed = now - entry.updatedAt
      const weight = 1 - Math.exp(-Math.max(0, elapsed) / smoothingMs)
      entry.smoothed = elapsed < reportValidMs ? entry.smoothed + (total - entry.smoothed) * weight : 0
      // The tolerance keeps a load of exactly the target from adding a replica.
      const replicas = Math.ceil(Math.min(entry.smoothed, total) / row.spec.concurrency - 0.1)
      entry.needed = active.length ? Math.min(Math.max(1, replicas), row.spec.max_replicas) : 0
      entry.updatedAt = now
      for (let index = 0; index < entry.needed; index++) entry.neededAt[index] = now
      if (entry.needed > row.status.size || (report.hasArrivals && startFailureOf(row)))
        for (const listener of this.#listeners) listener(row.id)
    }
  }

  of(endpoint: string): Load {
    const { term } = this.#cluster.status()
    if (term !== this.#term) [this.#term, this.#leadingSince] = [term, this.#now()]
    const { needed, updatedAt, requestedAt, neededAt } = this.#entries.get(endpoint) ?? emptyEntry()
    return {
      needed: this.#now() - updatedAt < reportValidMs ? needed : 0,
      requestedAt,
      neededAt: (replicas) => Math.max(neededAt[replicas - 1] ?? 0, this.#leadingSince),
    }
  }

  onChange(listener: (endpoint: string) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }
}

const emptyEntry = (): Entry => ({
  gateways: new Map(),
  neededAt: [],
  smoothed: 0,
  needed: 0,
  updatedAt: 0,
  requestedAt: 0,
})
