import type { Backend } from '../state/resources/endpoints.ts'

const avoidMs = 2000
let lastPool = 0

/** A ready replica, with its load on this gateway. */
export class Upstream {
  readonly backend: Backend
  /** The ID of its connection pool on the gateway's thread. */
  readonly pool = ++lastPool
  inFlight = 0
  /** The number of the request that it got last. */
  lastTurn = 0
  /** By `performance.now()`. */
  avoidUntil = 0

  constructor(backend: Backend) {
    this.backend = backend
  }

  failed(): void {
    this.avoidUntil = performance.now() + avoidMs
  }
}
