import { limits } from '../../contract/index.ts'
import { render } from '../../contract/messages/cluster.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import {
  endpointOf,
  lacksFiles,
  retryAt,
  startFailureOf,
  whyUnavailable,
} from '../state/resources/endpoints.ts'
import { notFound } from './access.ts'
import type { Admitted } from './call.ts'
import { GatewayError } from './errors.ts'
import type { StoredReason } from '../../contract/api/reason.ts'
import { withoutLogQuote } from '../../contract/messages/log-quote.ts'
import { mayReadReplicaLogs } from '../api/access/log-quotes.ts'

/** A replica that is listed as ready but cannot be reached is tried again after this time. */
const reconnectMs = 500

/** The requests that wait for a replica. */
export class Holding {
  readonly #cluster: Cluster
  /** For each endpoint, its requests in the order of arrival, with the function that checks whether one can go on. */
  readonly #held = new Map<string, Map<Admitted, () => void>>()
  #isClosed = false

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /**
   * Resolves when `hasReplica` is true after a change of the state, when the call is over, or when it is time to try
   * `unreachable` replicas again. Throws a GatewayError if the request must not wait any longer.
   */
  async wait(admitted: Admitted, hasReplica: () => boolean, unreachable: boolean): Promise<void> {
    const { call, actor, endpoint } = admitted
    const held = this.#held.get(endpoint.id) ?? new Map<Admitted, () => void>()
    admitted.held ??= { since: performance.now(), failedAt: startFailureOf(endpoint)?.at }
    const leftMs = admitted.held.since + endpoint.spec.hold_seconds * 1000 - performance.now()
    const own = [...held.keys()].filter((other) => other.actor.name === actor.name)
    const isFull = held.size >= limits.heldPerEndpoint || own.length >= limits.heldPerUser
    const refusal = this.#refusal(admitted, isFull || leftMs <= 0, unreachable)
    if (refusal) throw refusal
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = setTimeout(resolve, unreachable ? Math.min(leftMs, reconnectMs) : leftMs)
    const check = () => void ((hasReplica() || this.#refusal(admitted)) && resolve())
    this.#held.set(endpoint.id, held.set(admitted, check))
    call.defer(resolve)
    await promise
    clearTimeout(timer)
    held.delete(admitted)
    if (!held.size) this.#held.delete(endpoint.id)
  }

  /** Call this after the state has changed. */
  check(): void {
    for (const held of this.#held.values()) for (const check of held.values()) check()
  }

  close(): void {
    this.#isClosed = true
    this.check()
  }

  #refusal(
    { endpoint: { id }, held, actor }: Admitted,
    cannotWait = false,
    unreachable = false,
  ): GatewayError | undefined {
    const state = this.#cluster.state()
    const row = endpointOf(state, id)
    if (!row) return notFound(id)
    const unavailable = (why: string, seconds = 5) =>
      new GatewayError(503, 'endpoint_unavailable', `Endpoint ${id} is not available. ${why}`, seconds)
    const shown = ({ text }: StoredReason) =>
      render(mayReadReplicaLogs(actor, row) ? text : withoutLogQuote(text))
    if (this.#isClosed) return unavailable('The agent of this node is stopping.')
    const failure = row.spec.stopped ? undefined : startFailureOf(row)
    const backOffMs = failure ? retryAt(failure) - Date.now() : 0
    // The first retry is immediate, whatever the difference between the leader's clock and ours.
    if (failure && (failure.at !== held?.failedAt || (failure.count > 1 && backOffMs > 0)))
      return unavailable(shown(failure.reason), Math.max(1, Math.ceil(backOffMs / 1000)))
    if (!cannotWait && !row.spec.stopped && !lacksFiles(state, row)) return undefined
    return unavailable(unreachable ? 'Its replicas cannot be reached.' : shown(whyUnavailable(state, row)))
  }
}
