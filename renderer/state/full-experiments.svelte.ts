import { untrack } from 'svelte'
import type { Experiment, ExperimentSummary } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { type Api, problemFrom } from '../api/client.ts'
import { sleep } from '../api/retry.ts'
import type { ClusterState } from './cluster.svelte.ts'

/** The pause between two reads of one experiment, after a success and after a failure, in ms. */
const pause = { usual: 200, failed: 2000 }

/**
 * Whole experiments, with their specs and tasks. The watch stream carries only summaries, so each experiment is read
 * again when its summary changes. Create it while a component initialises; it ends with the component.
 */
export class FullExperiments {
  readonly #api: Api
  readonly #cluster: ClusterState
  readonly #stop = new AbortController()
  readonly #reading = new Set<string>()
  /** The summary that was current when each experiment was last read. */
  readonly #readAt = new Map<string, ExperimentSummary | undefined>()
  #found = $state.raw<ReadonlyMap<string, Experiment | ProblemError>>(new Map())

  /** `refs` returns the ids or names to follow. */
  constructor(api: Api, cluster: ClusterState, refs: () => readonly string[]) {
    this.#api = api
    this.#cluster = cluster
    $effect(() => {
      for (const ref of refs()) if (this.#isStale(ref)) untrack(() => void this.#read(ref))
    })
    $effect(() => () => this.#stop.abort())
  }

  get(ref: string): Experiment | undefined {
    const found = this.#found.get(ref)
    return found instanceof ProblemError ? undefined : found
  }

  /** Why the experiment cannot be shown. */
  problem(ref: string): ProblemError | undefined {
    const found = this.#found.get(ref)
    return found instanceof ProblemError ? found : undefined
  }

  #summary(ref: string): ExperimentSummary | undefined {
    return this.#cluster.experiment(this.get(ref)?.id ?? ref)
  }

  #isStale(ref: string): boolean {
    return this.#summary(ref) !== this.#readAt.get(ref) || !this.#readAt.has(ref)
  }

  async #read(ref: string): Promise<void> {
    if (this.#reading.has(ref)) return
    this.#reading.add(ref)
    const { signal } = this.#stop
    while (!signal.aborted && this.#isStale(ref)) {
      this.#readAt.set(ref, this.#summary(ref))
      const params = { experiment: this.get(ref)?.id ?? ref }
      const answer = await this.#api.call('experiments.get', { params, signal }).catch(problemFrom)
      // After a failure that may pass, the last answer stays visible.
      const mayPass = answer instanceof ProblemError && ![400, 401, 403, 404].includes(answer.status)
      // The watch stream has only experiments, so active sessions, builds and replicas are polled.
      const isPolled = 'id' in answer && /^(ses|bld|rep)-/.test(answer.id) && !answer.finished_at
      if (mayPass || isPolled) this.#readAt.delete(ref)
      if (!mayPass || !this.get(ref)) this.#found = new Map(this.#found).set(ref, answer)
      await sleep(mayPass || isPolled ? pause.failed : pause.usual, signal)
    }
    this.#reading.delete(ref)
  }
}
