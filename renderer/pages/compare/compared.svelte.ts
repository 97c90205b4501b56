import type { Experiment } from '../../../contract/api/objects.ts'
import type { ProblemError } from '../../../contract/api/problem.ts'
import { isFinal } from '../../../contract/workload/states.ts'
import type { Api } from '../../api/client.ts'
import type { ClusterState } from '../../state/cluster.svelte.ts'
import { FullExperiments } from '../../state/full-experiments.svelte.ts'
import { MetricsFeed } from '../experiments/metrics-feed.svelte.ts'
import { labelsOf, type Run } from './results.ts'

/** Several at once: fewer points and less often than of one alone. The server thins them and keeps every peak. */
const together = { everyMs: 5000, points: 500, source: 'command' } as const

/** Loads the compared experiments, and polls their metrics while they run. */
export class Compared {
  readonly #api: Api
  readonly #ids: () => readonly string[]
  readonly #full: FullExperiments
  #feeds = $state.raw<Readonly<Record<string, MetricsFeed>>>({})

  constructor(api: Api, cluster: ClusterState, ids: () => readonly string[]) {
    this.#api = api
    this.#full = new FullExperiments(api, cluster, ids)
    this.#ids = ids
  }

  /** Cached so that derived values are recomputed only when an experiment changes, not on every node metric. */
  #last: readonly Experiment[] = []
  readonly #experiments: readonly Experiment[] = $derived.by(() => {
    const now = this.#ids().flatMap((id) => this.#full.get(id) ?? [])
    if (now.length !== this.#last.length || now.some((one, at) => one !== this.#last[at])) this.#last = now
    return this.#last
  })
  readonly runs: readonly Run[] = $derived.by(() => {
    const labels = labelsOf(this.#experiments)
    return this.#experiments.map((experiment, at) => ({
      experiment,
      label: labels[at] ?? experiment.name,
      color: at,
      series: this.#feeds[experiment.id]?.series,
    }))
  })
  readonly problems: readonly { readonly id: string; readonly problem: ProblemError }[] = $derived.by(() =>
    this.#ids().flatMap((id) => {
      const own = this.#full.problem(id)
      const problem = own ?? this.#feeds[id]?.problem
      return problem && (own || problem.code !== 'not_found') ? [{ id, problem }] : []
    }),
  )
  readonly reading: boolean = $derived.by(() =>
    this.#ids().some((id) => !this.#full.get(id) && !this.#full.problem(id)),
  )
  /** Changes when the set of experiments changes, or one of them ends. */
  readonly followed: string = $derived.by(() =>
    this.#experiments.map(({ id, state }) => `${id} ${isFinal(state) ? '' : 'runs'}`).join(),
  )

  /** Starts polling metrics. Returns a function that stops it. */
  follow(): () => void {
    const feeds = this.#experiments.map((experiment) => {
      const feed = this.#feeds[experiment.id] ?? new MetricsFeed(this.#api, together)
      feed.open(experiment.id, !isFinal(experiment.state))
      return [experiment.id, feed] as const
    })
    this.#feeds = Object.fromEntries(feeds)
    return () => feeds.forEach(([, feed]) => feed.close())
  }
}
