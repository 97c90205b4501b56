import type { MetricSeries } from '../../../contract/api/objects.ts'
import type { ProblemError } from '../../../contract/api/problem.ts'
import { type Api, problemFrom } from '../../api/client.ts'
import { sleep } from '../../api/retry.ts'

const everyMs = 1500

/** Polls an experiment's resource usage while it runs, and reads them once more after it ends. */
export class MetricsFeed {
  readonly #api: Api
  #series = $state.raw<readonly MetricSeries[]>()
  #problem = $state.raw<ProblemError>()
  #stop: AbortController | undefined

  constructor(api: Api) {
    this.#api = api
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
    while (!signal.aborted) {
      try {
        const query = { max_points: 2000, source: 'node' } as const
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
      // Pause polling while the page is hidden.
      do await sleep(everyMs, signal)
      while (document.hidden && !signal.aborted)
    }
  }
}
