import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { UserActor } from '../../contract/index.ts'
import type { EndpointStats } from '../../contract/serving/stats.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { every } from '../time/every.ts'
import { EndpointTraffic, mergeTraffic, type RecentTraffic } from '../monitoring/endpoint-traffic.ts'
import { endpointOf, type EndpointRow, revisionOf } from '../state/resources/endpoints.ts'
import { CallRecorder } from './call-recorder.ts'
import type { Meter, MeteredRequest } from './meter.ts'
import { type Charges, RateLimits } from './rate-limits.ts'
import { freeRoute } from './token-counter.ts'

const flushMs = 15_000
const shareMs = 1000
/** How long a reader, or the shutdown, waits for another agent. */
const flushTimeoutMs = 2000

const speaksOpenAi = (row: EndpointRow) =>
  [row.status.stable, row.status.target].some((number) =>
    revisionOf(row, number)?.template.protocols.includes('openai'),
  )

/** The gateway's meter. It works from memory, and exchanges its figures with the cluster off the request path. */
export class UsageMeter implements Meter {
  /** Waits for the figures that are on their way from the gateway's thread. */
  catchUp = (): Promise<void> => Promise.resolve()
  readonly #cluster: Cluster
  readonly #now: () => number
  readonly #limits: RateLimits
  readonly #calls: CallRecorder
  readonly #traffic = new Map<string, EndpointTraffic>()
  readonly #stops: (() => void)[]

  constructor(cluster: Cluster, now = Date.now) {
    this.#cluster = cluster
    this.#now = now
    this.#limits = new RateLimits(() => cluster.state())
    this.#calls = new CallRecorder(cluster)
    this.#serve('flush', () => this.#flush())
    this.#serve('charges', (charges) => this.#limits.addCharges(charges as Charges))
    this.#serve('recent', (endpoint) => this.#recent(endpoint as string))
    this.#stops = [
      every(flushMs, () => void this.#calls.flush()),
      every(shareMs, () => void this.shareCharges()),
      cluster.onApplied(({ changed, restored }) => {
        if (restored || changed.has('resources')) this.#forgetDeleted()
      }),
    ]
  }

  begin({ name: user }: UserActor, endpoint: EndpointRow, path = ''): MeteredRequest {
    const { id, owner, team } = endpoint
    const traffic = this.#traffic.get(id) ?? new EndpointTraffic()
    this.#traffic.set(id, traffic)
    const hasTokens = speaksOpenAi(endpoint)
    try {
      this.#limits.admit(user, hasTokens ? owner : undefined)
    } catch (error) {
      traffic.record(this.#now(), 429)
      throw error
    }
    traffic.inFlight++
    const began = performance.now()
    return {
      countsTokens: hasTokens && !freeRoute.test(path),
      end: (status, counted) => {
        const now = this.#now()
        const tokens = counted ?? { prompt: 0, completion: 0 }
        traffic.inFlight--
        // The lifetime of a WebSocket is not a latency.
        traffic.record(now, status, status === 101 ? undefined : (performance.now() - began) / 1000, tokens)
        if (counted) this.#limits.charge(`${user}/${owner}`, tokens.prompt + tokens.completion)
        const day = new Date(now).toISOString().slice(0, 10)
        const amounts = { requests: 1, prompt_tokens: tokens.prompt, completion_tokens: tokens.completion }
        this.#calls.add({ day, user, endpoint: id, team, ...amounts })
      },
    }
  }

  readonly trafficOf = (endpoint: string): EndpointTraffic | undefined => this.#traffic.get(endpoint)

  /** Tells the other gateways what users with a rate limit have used here. A lost message is not repeated. */
  async shareCharges(): Promise<void> {
    const charges = this.#limits.takeCharges()
    if (charges.length) await this.#askOthers('charges', charges)
  }

  async flushAll(): Promise<void> {
    await Promise.all([this.#flush(), this.#askOthers('flush', null)])
  }

  async stats(endpoint: string): Promise<EndpointStats> {
    const { replies, missing } = await this.#askOthers('recent', endpoint)
    const parts = [this.#recent(endpoint), ...(replies as RecentTraffic[])]
    return { ...mergeTraffic(parts, this.#now()), missing_nodes: missing.sort() }
  }

  async close(): Promise<void> {
    for (const stop of this.#stops) stop()
    await this.#flush()
  }

  #flush(): Promise<void> {
    return Promise.race([
      this.catchUp().then(() => this.#calls.flush()),
      sleep(flushTimeoutMs, undefined, { ref: false }),
    ])
  }

  #recent(endpoint: string): RecentTraffic {
    const { inFlight = 0, intervals = [] } = this.#traffic.get(endpoint) ?? {}
    return { inFlight, intervals }
  }

  #forgetDeleted(): void {
    for (const id of this.#traffic.keys())
      if (!endpointOf(this.#cluster.state(), id)) this.#traffic.delete(id)
  }

  #serve(name: string, answer: (body: unknown) => unknown): void {
    this.#cluster.peers.serve(`/traffic/${name}`, async (_from, request, response) => {
      response.end(JSON.stringify((await answer(await json(request))) ?? null))
    })
  }

  async #askOthers(name: string, body: unknown): Promise<{ replies: unknown[]; missing: string[] }> {
    const { peers, self } = this.#cluster
    const request = { method: 'PUT', path: `/traffic/${name}`, body: JSON.stringify(body) } as const
    const ask = async (node: string) =>
      peers.liveness().get(node)?.liveness === 'unreachable'
        ? undefined
        : json((await peers.request(node, { ...request, signal: AbortSignal.timeout(flushTimeoutMs) })).body)
    const others = [...this.#cluster.state().nodes.values()].filter(({ id }) => id !== self.node)
    const replies = await Promise.all(others.map(({ id }) => ask(id).catch(() => undefined)))
    return {
      replies: replies.filter((reply) => reply !== undefined),
      missing: others.filter((_, index) => replies[index] === undefined).map((node) => node.name),
    }
  }
}
