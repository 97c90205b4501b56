import { setTimeout as delay } from 'node:timers/promises'
import type { EventTable } from './event-table.ts'

/** The batch size. It is small, so that a sweep does not delay other work. */
const atOnce = 100
const pauseMs = 20

/** Deletes expired events in small batches. */
export class EventSweep {
  readonly #table: EventTable
  readonly #stopped = new AbortController()
  /** The requested cutoff, and the cutoff of the last sweep. */
  #oldest = ''
  #swept = ''
  #running: Promise<void> | undefined

  constructor(table: EventTable) {
    this.#table = table
  }

  /** Starts deleting the events before `oldest`. Does nothing if `oldest` has not changed. */
  start(oldest: string): void {
    this.#oldest = oldest
    if (oldest !== this.#swept) this.#running ??= this.#sweep()
  }

  async #sweep(): Promise<void> {
    const { signal } = this.#stopped
    while (this.#swept !== this.#oldest && !signal.aborted) {
      const oldest = this.#oldest
      try {
        let last: string | undefined = ''
        while ((last = await this.#table.forget(oldest, atOnce, last)) !== undefined)
          await delay(pauseMs, undefined, { signal, ref: false })
      } catch {
        // Readers report such errors themselves. The next day's sweep retries.
      }
      this.#swept = oldest
    }
    this.#running = undefined
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#running
  }
}
