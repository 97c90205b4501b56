import { randomInt } from 'node:crypto'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { type Backend, endpointOf, routingOf } from '../state/resources/endpoints.ts'
import type { State } from '../state/state.ts'
import { Upstream } from './upstream.ts'

interface Group {
  readonly weight: number
  readonly upstreams: readonly Upstream[]
}

/** Chooses replicas. It caches the routes of every endpoint that was called, per version of the state. */
export class Router {
  readonly #cluster: Cluster
  readonly #routes = new Map<string, readonly Group[]>()
  readonly #retire: (upstream: Upstream) => void
  #state: State

  constructor(cluster: Cluster, retire: (upstream: Upstream) => void) {
    this.#retire = retire
    this.#cluster = cluster
    this.#state = cluster.state()
  }

  /** Returns the least busy replica of a group that is chosen by weight. Doubtful replicas are the last resort. */
  pick(endpoint: string, tried: ReadonlySet<Upstream>): Upstream | undefined {
    this.refresh()
    const groups = this.#routes.get(endpoint) ?? this.#route(endpoint)
    const now = performance.now()
    const isHealthy = (one: Upstream) => one.avoidUntil <= now && !this.#isSuspect(one)
    return (
      pickFrom(groups, (one) => !tried.has(one) && isHealthy(one)) ??
      pickFrom(groups, (one) => !tried.has(one))
    )
  }

  /** Whether the replica's node has stopped responding to the leader or, without a leader, to this agent. */
  #isSuspect({ backend: { node } }: Upstream): boolean {
    if (node === this.#cluster.self.node) return false
    const { liveness, answers } = this.#cluster.peers.liveness().get(node) ?? {}
    return liveness === 'suspect' || liveness === 'unreachable' || answers === false
  }

  /** Catches up with the state, and retires the replicas that must get no more requests. */
  refresh(): void {
    const was = this.#state
    const is = this.#cluster.state()
    this.#state = is
    if (was.tasks === is.tasks && was.workloads === is.workloads && was.resources === is.resources) return
    for (const endpoint of this.#routes.keys())
      if (!this.#route(endpoint).length) this.#routes.delete(endpoint)
  }

  upstreams(): Upstream[] {
    return [...this.#routes.values()].flat().flatMap(({ upstreams }) => upstreams)
  }

  #route(endpoint: string): readonly Group[] {
    const before = this.#routes.get(endpoint)?.flatMap(({ upstreams }) => upstreams) ?? []
    const upstreamOf = (backend: Backend) =>
      before.find(({ backend: { task, attempt } }) => task === backend.task && attempt === backend.attempt) ??
      new Upstream(backend)
    const row = endpointOf(this.#state, endpoint)
    const routing = row && !row.spec.stopped ? routingOf(this.#state, row) : []
    const groups = routing.map(({ weight, backends }) => ({ weight, upstreams: backends.map(upstreamOf) }))
    for (const one of before) if (!groups.some(({ upstreams }) => upstreams.includes(one))) this.#retire(one)
    this.#routes.set(endpoint, groups)
    return groups
  }
}

function pickFrom(groups: readonly Group[], isUsable: (upstream: Upstream) => boolean): Upstream | undefined {
  const [first, second] = groups.filter(({ upstreams }) => upstreams.some(isUsable))
  const group = first && second && randomInt(first.weight + second.weight) >= first.weight ? second : first
  return group?.upstreams
    .filter(isUsable)
    .reduce((best, one) => ((one.inFlight - best.inFlight || one.lastTurn - best.lastTurn) < 0 ? one : best))
}
