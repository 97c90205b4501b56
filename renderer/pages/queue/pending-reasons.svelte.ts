import type { ExperimentSummary } from '../../../contract/api/objects.ts'
import type { Explanation } from '../../../contract/workload/scheduling.ts'
import type { Api } from '../../api/client.ts'
import { sleep } from '../../api/retry.ts'

/** The maximum number of experiments to explain. Each explanation costs a full scheduling pass. */
const most = 40
const pauseMs = 10_000

/** Polls the scheduler's explanation for each pending experiment, one at a time. */
export class PendingReasons {
  readonly #api: Api
  #known = $state.raw<ReadonlyMap<string, Explanation>>(new Map())

  constructor(api: Api) {
    this.#api = api
  }

  get known(): ReadonlyMap<string, Explanation> {
    return this.#known
  }

  /** `waiting` is read anew for each round. */
  async follow(waiting: () => readonly ExperimentSummary[], signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const queried = waiting().slice(0, most)
      const ids = new Set(queried.map(({ id }) => id))
      this.#known = new Map([...this.#known].filter(([id]) => ids.has(id)))
      for (const { id } of queried) {
        if (signal.aborted) return
        await this.#ask(id, signal)
      }
      // Pause polling while the page is hidden.
      do await sleep(pauseMs, signal)
      while (document.hidden && !signal.aborted)
    }
  }

  async #ask(id: string, signal: AbortSignal): Promise<void> {
    try {
      const found = await this.#api.call('experiments.explanation', { params: { experiment: id }, signal })
      this.#known = new Map(this.#known).set(id, found)
    } catch {
      // The experiment may have started or been deleted. Its row still shows the last known reason.
    }
  }
}
