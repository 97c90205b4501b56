import { json } from 'node:stream/consumers'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { every } from '../../time/every.ts'
import { discard } from '../../store/peer-io.ts'
import type { DemandReport, LoadTable } from './load-table.ts'

/** Counts the requests of this agent's gateway for autoscaling. */
export interface Demand {
  /**
   * Called when a request is admitted, before it waits for a replica. It wakes an idle endpoint. Call the result once,
   * when the last byte was sent.
   */
  begin(endpoint: string): () => void
}

interface Counter {
  inFlight: number
  hasArrivals: boolean
  /** The integral of `inFlight` from `reportedAt` to `changedAt`, in ms. */
  area: number
  changedAt: number
  reportedAt: number
}

const path = '/demand'

/** Reports the requests in flight to the leader: at once for an idle endpoint, and then every second while it is busy. */
export class DemandReporter implements Demand {
  readonly #cluster: Pick<Cluster, 'self' | 'status' | 'peers'>
  readonly #table: LoadTable
  readonly #counters = new Map<string, Counter>()
  readonly stop = every(1000, () => this.#report([...this.#counters.keys()]))

  /** `table` receives the reports of all agents while this one is the leader. */
  constructor(cluster: Pick<Cluster, 'self' | 'status' | 'peers'>, table: LoadTable) {
    this.#cluster = cluster
    this.#table = table
    cluster.peers.serve(path, async (from, request, response) => {
      table.add(from, (await json(request)) as DemandReport[])
      response.writeHead(204).end()
    })
  }

  begin(endpoint: string): () => void {
    const known = this.#counters.get(endpoint)
    const now = performance.now()
    const counter = known ?? { inFlight: 0, hasArrivals: true, area: 0, changedAt: now, reportedAt: now }
    counter.hasArrivals = true
    count(counter, 1)
    if (!known) {
      this.#counters.set(endpoint, counter)
      this.#report([endpoint])
    }
    return () => count(counter, -1)
  }

  #report(endpoints: readonly string[]): void {
    const reports = endpoints.flatMap((endpoint): DemandReport[] => {
      const counter = this.#counters.get(endpoint)
      if (!counter) return []
      count(counter, 0)
      const { inFlight, hasArrivals, area, changedAt, reportedAt } = counter
      const average = changedAt > reportedAt ? area / (changedAt - reportedAt) : inFlight
      Object.assign(counter, { hasArrivals: false, area: 0, reportedAt: changedAt })
      if (average === 0 && !hasArrivals) this.#counters.delete(endpoint)
      return [{ endpoint, average, hasArrivals }]
    })
    const { leader } = this.#cluster.status()
    if (!reports.length || leader === null) return
    if (leader === this.#cluster.self.node) return this.#table.add(leader, reports)
    // The next report replaces a lost one.
    this.#cluster.peers
      .request(leader, { method: 'PUT', path, body: JSON.stringify(reports), timeoutMs: 2000 })
      .then(discard, () => undefined)
  }
}

function count(counter: Counter, change: number): void {
  const now = performance.now()
  counter.area += counter.inFlight * (now - counter.changedAt)
  counter.changedAt = now
  counter.inFlight += change
}
