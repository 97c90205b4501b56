import { json } from 'node:stream/consumers'
import { z } from 'zod'
import type { Cluster, ClusterStatus } from '../cluster-interface/cluster.ts'
import { nodeIdOf } from '../state/nodes/rules.ts'

type Config = readonly number[]
type Confs = readonly Config[]

const quorum = (config: Config): number => Math.floor(config.length / 2) + 1

/** Whether the members form a majority of every configuration. False if there is no configuration. */
export const isMajority = (confs: Confs, members: ReadonlySet<number>): boolean =>
  confs.length > 0 &&
  confs.every((config) => config.filter((one) => members.has(one)).length >= quorum(config))

/** Returns the largest age that a majority of every configuration confirms, or 0 if no majority responded. */
export function vouchedFor(confs: Confs, ages: ReadonlyMap<number, number>): number {
  const each = confs.map((config) => {
    const known = config.flatMap((one) => ages.get(one) ?? []).toSorted((a, b) => b - a)
    return known[quorum(config) - 1] ?? 0
  })
  return each.length ? Math.min(...each) : 0
}

/** Records when this voter last told each node that there is no leader. */
export class Told {
  readonly #since: number
  readonly #at = new Map<string, number>()

  /** Earlier answers are lost in a restart, so every node counts as answered at `since`. */
  constructor(since: number) {
    this.#since = since
  }

  tell(node: string, now: number): void {
    this.#at.set(node, now)
  }

  /** Returns the milliseconds since this voter last told the node that there is no leader. */
  age(node: string, now: number): number {
    return now - (this.#at.get(node) ?? this.#since)
  }
}

const RenewalRequest = z.object({ node: z.string().max(100) })
const Confirmed = z.object({
  leaderless: z.boolean(),
  confs: z.array(z.array(z.int().positive()).max(100)).max(2),
})
const Age = z.object({ age_ms: z.number().min(0) })

export interface RenewalsOptions {
  readonly cluster: Pick<Cluster, 'self' | 'status' | 'onStatus'> & {
    readonly peers: Pick<Cluster['peers'], 'request' | 'serve'>
  }
  /** Returns milliseconds on a clock that keeps running during suspend. */
  readonly clock: () => number
  readonly timeoutMs?: number
}

/** Slower responses are too stale to use. This is far below the margin that a leader waits after a lease expires. */
const roundMs = 5_000

/**
 * Renews leases while there is no leader. A node that cannot reach a leader asks the voters, and renews its leases if a
 * majority has no leader either. Voters record these answers, and a leader asks a majority before it expires a lease.
 * The two majorities overlap, so a reconnected leader never overlooks a renewal.
 */
export class Renewals {
  readonly #options: RenewalsOptions
  readonly #told: Told
  /** A voter that has heard no leader since it started may not know who votes now. */
  #wasLed = false
  /** Since when these members have been the voters. Earlier voters may have renewed leases. */
  #confs: { readonly key: string; readonly since: number }
  readonly #unsubscribe: () => void

  constructor(options: RenewalsOptions) {
    const { cluster, clock } = options
    this.#options = options
    this.#told = new Told(clock())
    this.#confs = { key: keyOf(cluster.status()), since: clock() }
    this.#wasLed = cluster.status().leader !== null
    this.#unsubscribe = cluster.onStatus((status) => this.#reconcile(status))
    cluster.peers.serve('/lease/leaderless', async (from, request, response) => {
      request.resume()
      response.end(JSON.stringify(this.#confirm(from)))
    })
    cluster.peers.serve('/lease/told', async (_, request, response) => {
      const { node } = RenewalRequest.parse(await json(request))
      response.end(JSON.stringify({ age_ms: this.#told.age(node, clock()) } satisfies z.input<typeof Age>))
    })
  }

  stop(): void {
    this.#unsubscribe()
  }

  /** Asks the voters, and returns the time of the request if a majority has no leader. Returns undefined otherwise. */
  async ask(): Promise<number | undefined> {
    const { cluster, clock } = this.#options
    const requestedAt = clock()
    const answers = await this.#ofVoters('/lease/leaderless', '{}', Confirmed, () =>
      this.#confirm(cluster.self.node),
    )
    const without = [...answers].filter(([, { leaderless }]) => leaderless)
    const confs = [...confsOf(cluster.status()), ...without.flatMap(([, answer]) => answer.confs)]
    const isSo = isMajority(confs, new Set(without.map(([member]) => member)))
    return isSo && clock() - requestedAt < roundMs ? requestedAt : undefined
  }

  /** Returns the milliseconds for which a majority of the voters has certainly not renewed this node's leases. */
  async sinceRenewed(node: string): Promise<number> {
    const { cluster, clock } = this.#options
    const answers = await this.#ofVoters('/lease/told', JSON.stringify({ node }), Age, () => ({
      age_ms: this.#told.age(node, clock()),
    }))
    const ages = new Map([...answers].map(([member, { age_ms }]) => [member, age_ms]))
    return Math.min(vouchedFor(confsOf(cluster.status()), ages), clock() - this.#confs.since)
  }

  #confirm(node: string): z.infer<typeof Confirmed> {
    const status = this.#options.cluster.status()
    const leaderless = status.leader === null && this.#wasLed
    if (leaderless) this.#told.tell(node, this.#options.clock())
    return { leaderless, confs: confsOf(status).map((config) => [...config]) }
  }

  #reconcile(status: ClusterStatus): void {
    this.#wasLed ||= status.leader !== null
    const key = keyOf(status)
    if (key !== this.#confs.key) this.#confs = { key, since: this.#options.clock() }
  }

  /** Returns the responses by voter, without the voters that did not respond. */
  async #ofVoters<T>(
    path: string,
    body: string,
    schema: z.ZodType<T>,
    own: () => T,
  ): Promise<Map<number, T>> {
    const { cluster, timeoutMs = 1_000 } = this.#options
    const voters = new Set(confsOf(cluster.status()).flat())
    const ask = async (member: number): Promise<[number, T][]> => {
      if (member === cluster.self.member) return [[member, own()]]
      const signal = AbortSignal.timeout(timeoutMs)
      try {
        const answer = await cluster.peers.request(nodeIdOf(member), {
          method: 'POST',
          path,
          body,
          timeoutMs,
          signal,
        })
        return [[member, schema.parse(await json(answer.body))]]
      } catch {
        return []
      }
    }
    return new Map((await Promise.all([...voters].map(ask))).flat())
  }
}

const confsOf = ({ voters, leaving }: ClusterStatus): Confs => (leaving.length ? [voters, leaving] : [voters])
const keyOf = (status: ClusterStatus) => JSON.stringify(confsOf(status))
