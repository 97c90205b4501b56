import type { MetricSeries } from '../../../contract/api/objects.ts'
import type { ProblemError } from '../../../contract/api/problem.ts'
import { type Api, problemFrom } from '../../api/client.ts'
import { sleep } from '../../api/retry.ts'

/** Of one experiment alone. */
const closely = { everyMs: 1500, points: 2000, source: 'all' } as const
/** How often it is read, of how many points each series is, and whose series. */
type Reading = { readonly everyMs: number; readonly points: number; readonly source: 'all' | 'command' }

/** Polls an experiment's metrics while it runs, and reads them once more after it ends. */
export class MetricsFeed {
  readonly #api: Api
  readonly #how: Reading
  #series = $state.raw<readonly MetricSeries[]>()
  #problem = $state.raw<ProblemError>()
  #stop: AbortController | undefined

  constructor(api: Api, how: Reading = closely) {
    this.#api = api
    this.#how = how
  }

  get series(): readonly MetricSeries[] | undefined {
    return this.#series
  }
  get problem(): ProblemError | undefined {
    return this.#problem
  }

  open(id: string, running: boolean): void {
    this.close()
    const { signal } = (this.#stop = new AbortController())
    void this.#poll(id, running, signal)
  }

  close(): void {
    this.#stop?.abort()
  }

  async #poll(id: string, running: boolean, signal: AbortSignal): Promise<void> {
    const { everyMs, points, source } = this.#how
    while (!signal.aborted) {
      try {
        const query = { max_points: points, source }
        const { series } = await this.#api.call('experiments.metrics', {
          params: { experiment: id },
          query,
          signal,
        })
        if (signal.aborted) return
        this.#series = series
        this.#problem = undefined
        if (!running) return
      } catch (error) {
        if (signal.aborted) return
        this.#problem = problemFrom(error)
        if (this.#problem.code === 'unauthenticated' || this.#problem.code === 'not_found') return
      }
      // A hidden page measures nothing.
      do await sleep(everyMs, signal)
      while (document.hidden && !signal.aborted)
    }
  }
}
