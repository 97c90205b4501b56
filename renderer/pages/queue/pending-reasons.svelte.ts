import type { ExperimentSummary } from '../../../contract/api/objects.ts'
import type { Explanation } from '../../../contract/workload/scheduling.ts'
import type { Api } from '../../api/client.ts'
import { sleep } from '../../api/retry.ts'

/** To explain one, the planner looks at everything: of more than these nobody reads. */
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
      const asked = waiting().slice(0, most)
      const ids = new Set(asked.map(({ id }) => id))
      this.#known = new Map([...this.#known].filter(([id]) => ids.has(id)))
      for (const { id } of asked) {
        if (signal.aborted) return
        await this.#ask(id, signal)
      }
      // Nobody reads a hidden page.
      do await sleep(pauseMs, signal)
      while (document.hidden && !signal.aborted)
    }
  }

  async #ask(id: string, signal: AbortSignal): Promise<void> {
    try {
      const found = await this.#api.call('experiments.explanation', { params: { experiment: id }, signal })
      this.#known = new Map(this.#known).set(id, found)
    } catch {
      // It may have started or gone; what its row says of it stands there all the same.
    }
  }
}
