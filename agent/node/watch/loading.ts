import { setTimeout as delay } from 'node:timers/promises'
import { message } from '../../../contract/messages/cluster.ts'
import { loadingCode } from '../../state/tasks/readiness.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import type { Found } from '../attempt/runtime.ts'
import { within } from '../host/deadline.ts'

/** Health checks and logs alone never amount to this. */
const progressBytes = 128 * 1024 ** 2
/** A page of the cache has up to 2 MiB. */
const progressEvictions = 64
/** A server with too little memory can read its files forever, so a start ends after this many timeouts. */
const maxTimeouts = 8

/** Measures how much a starting replica has read. Its start timeout counts from the last progress. */
export class Loading {
  readonly #attempt: Attempt
  readonly #found: Found
  readonly #context: RunnerContext
  readonly #beganAt: number
  #bytes = 0
  #progress = { bytes: 0, evictions: 0, ageMs: 0 }

  constructor(attempt: Attempt, found: Found, context: RunnerContext) {
    this.#attempt = attempt
    this.#found = found
    this.#context = context
    this.#beganAt = attempt.record.beganAt ?? attempt.clock()
  }

  /** The time since the command began. */
  get ageMs(): number {
    return this.#attempt.clock() - this.#beganAt
  }

  /** Returns the seconds that the start was allowed in all, if they are over. */
  async exceeded(timeoutSeconds: number): Promise<number | undefined> {
    const allowed = () => Math.min(this.#progress.ageMs / 1000 + timeoutSeconds, maxTimeouts * timeoutSeconds)
    // An agent that has just restarted has no measurement yet.
    if (this.ageMs > allowed() * 1000) await this.#measure()
    return this.ageMs > allowed() * 1000 ? Math.round(allowed()) : undefined
  }

  /** Reports the progress as the task's reason, until `signal` aborts. Never rejects. */
  async report(signal: AbortSignal): Promise<void> {
    const { reports, timing, log } = this.#context
    try {
      while (this.#attempt.workload.kind === 'replica') {
        await delay(Math.max(timing.probe, this.ageMs / 50), undefined, { signal })
        await this.#measure()
        // A warning matters more than the progress.
        const { code = loadingCode } = reports.current(this.#found.task, this.#found.attempt)?.reason ?? {}
        if (code !== loadingCode) continue
        const text = message('server.loading', { bytes: this.#bytes, seconds: Math.round(this.ageMs / 1000) })
        await reports.send({ ...this.#attempt.runningReport(this.#found), reason: { code, text } }, signal)
      }
    } catch (err) {
      if (!signal.aborted) log.warn({ err }, 'failed to report the progress of a starting server')
    }
  }

  async #measure(): Promise<void> {
    const { runtime, timing, log } = this.#context
    if (!runtime.counters || this.#attempt.workload.kind !== 'replica') return
    const counters = await within(timing.probeTimeout, runtime.counters(this.#found), 'the runtime').catch(
      (err: unknown) => void log.warn({ err }, 'failed to measure a starting server'),
    )
    this.#bytes = Math.max(this.#bytes, counters?.read ?? 0, counters?.pagedIn ?? 0, counters?.received ?? 0)
    const { evictions = 0 } = counters ?? {}
    if (
      this.#bytes - this.#progress.bytes >= progressBytes ||
      evictions - this.#progress.evictions >= progressEvictions
    )
      this.#progress = { bytes: this.#bytes, evictions, ageMs: this.ageMs }
  }
}
