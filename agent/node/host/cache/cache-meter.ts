import { setTimeout as delay } from 'node:timers/promises'
import type { Log } from '../../../daemon/log.ts'
import { period } from '../../../time/time-scale.ts'

/** Measures the node's caches in the background, for the history of its disks. */
export class CacheMeter {
  /** Undefined until the first measurement. */
  bytes: number | undefined
  readonly #stop = new AbortController()

  /** Resolves after `stop`. Never rejects. */
  async run(measure: (signal: AbortSignal) => Promise<number>, log: Log<'warn'>): Promise<void> {
    const { signal } = this.#stop
    while (!signal.aborted)
      try {
        await delay(period(10 * 60_000), undefined, { signal })
        this.bytes = await measure(signal)
      } catch (err) {
        if (!signal.aborted) log.warn({ err }, 'failed to measure the caches')
      }
  }

  stop(): void {
    this.#stop.abort()
  }
}
