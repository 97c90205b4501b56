import { every } from '../time/every.ts'

/**
 * Tracks how stale this agent's state may be, as the time since the last read that a leader confirmed. The state
 * includes everything that was acknowledged before that read started.
 */
export class Freshness {
  readonly #clock: () => number
  readonly #applied: () => number
  #asOf: number | undefined
  /** A confirmation from the leader whose index has not been applied locally yet. */
  #reported: { readonly asOf: number; readonly index: number } | undefined

  /** `clock` returns monotonic milliseconds, and `applied` the last applied index. */
  constructor(clock: () => number, applied: () => number) {
    this.#clock = clock
    this.#applied = applied
  }

  /** Records that a majority confirmed the leader `ageMs` ago, when it had applied `index`. */
  told(ageMs: number, index: number): void {
    this.#settle()
    this.#reported = { asOf: this.#clock() - ageMs, index }
  }

  /** Runs a linearizable read. If it succeeds, the state is up to date as of the start of the read. */
  async confirm(read: () => Promise<unknown>): Promise<void> {
    const requestedAt = this.#clock()
    await read()
    this.#asOf = Math.max(this.#asOf ?? requestedAt, requestedAt)
  }

  /** Returns the age in ms, or null if no leader has confirmed a read since the agent started. */
  age(): number | null {
    this.#settle()
    return this.#asOf === undefined ? null : this.#clock() - this.#asOf
  }

  #settle(): void {
    if (!this.#reported || this.#reported.index > this.#applied()) return
    this.#asOf = Math.max(this.#asOf ?? this.#reported.asOf, this.#reported.asOf)
    this.#reported = undefined
  }
}

/** Confirms the state periodically, so that its age stays low while there is a leader. */
export function keepFresh(confirm: () => Promise<void>): { stop(): void } {
  let busy = false
  const stop = every(1_000, () => {
    if (busy) return
    busy = true
    // Failures are ignored, because the growing age already reports them.
    void confirm()
      .catch(() => undefined)
      .finally(() => (busy = false))
  })
  return { stop }
}
