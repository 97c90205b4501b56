import { text } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import pLimit from 'p-limit'
import type { Logger } from 'pino'
import { type ProblemBody, ProblemError } from '../../contract/api/problem.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { batchesAfter, trackingOf } from '../state/rules/tracking.ts'
import { chunksOf, pause } from '../store/peer-io.ts'
import type { RunDatabase } from './database.ts'
import { serversOf } from '../state/servers.ts'

const waitMs = 15_000
const exportMs = 30 * 60_000
const retryMs = 3000
/** Damaged databases report these instead of their applied index. */
const [damaged, unreadable] = [-1, -2]

/**
 * Applies the batches of the replicated state to this agent's run database. If the batches that it needs are gone, or its
 * database is damaged, it copies another agent's database. If no agent has an intact one, it salvages its own.
 * See docs/decisions/0024-tracking.md.
 */
export class Replica {
  readonly #cluster: Cluster
  readonly #db: RunDatabase
  readonly #log: Logger
  readonly #stopped = new AbortController()
  readonly #waiting = new Set<() => void>()
  readonly #outcomes = new Map<number, (ProblemBody | null)[]>()
  /** The index of the last applied batch, or -1 until it has been read from the database. */
  #applied = -1
  #following: Promise<void> | undefined
  /** Resolves when the first verification has ended, or has taken too long to wait for. */
  #verified: Promise<unknown> | undefined
  /** Whether a repair has just failed. The intact runs are served until the next try. */
  #isResting = false

  constructor(cluster: Cluster, db: RunDatabase, log: Logger) {
    this.#cluster = cluster
    this.#db = db
    this.#log = log
    const oneExport = pLimit(1)
    cluster.peers.serve('/tracking-sync', async (_from, _request, response) => {
      response.end(String(await this.#sync()))
    })
    cluster.peers.serve('/tracking-export', async (_from, _request, response) =>
      pipeline(await oneExport(() => db.export().finally(() => this.#follow())), response),
    )
    const follow = () => trackingOf(cluster.state()).last > 0 && this.#follow()
    this.#stopped.signal.addEventListener('abort', cluster.onApplied(follow))
    follow()
  }

  /** Resolves when the database has every batch of the current state, and no repair is under way. Throws ProblemError `busy`. */
  async caughtUp(withinMs = waitMs): Promise<void> {
    this.#follow()
    await this.#verified
    const { last } = trackingOf(this.#cluster.state())
    this.#follow()
    const isReady = () => this.#applied >= last && !this.#needsRepair
    if (isReady()) return
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const check = () => isReady() && resolve()
    const refuse = () =>
      reject(new ProblemError('busy', "This agent's copy of the runs is not up to date yet."))
    const timer = setTimeout(refuse, withinMs).unref()
    this.#waiting.add(check)
    await promise.finally(() => {
      clearTimeout(timer)
      this.#waiting.delete(check)
    })
  }

  /** Returns the problem of each write in a recent batch, unless the batch arrived in a copied database. */
  outcomesOf(index: number): (ProblemBody | null)[] | undefined {
    return this.#outcomes.get(index)
  }

  /** Asks every server to make its database durable. Returns the applied index of each node that responds. */
  async syncAll(): Promise<Map<string, number>> {
    const { self, peers } = this.#cluster
    const request = { method: 'POST', path: '/tracking-sync', signal: this.#stopped.signal } as const
    const indexes = new Map<string, number>()
    const ask = async (node: string) =>
      indexes.set(
        node,
        node === self.node
          ? await this.#sync()
          : Number(await text((await peers.request(node, request)).body)),
      )
    await Promise.allSettled([...serversOf(this.#cluster.state()).keys()].map(ask))
    return indexes
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#following
  }

  async #sync(): Promise<number> {
    try {
      const applied = await this.#db.call('sync')
      return this.#db.isCorrupt ? damaged : applied
    } catch (error) {
      if (this.#db.isCorrupt) return unreadable
      throw error
    }
  }

  get #needsRepair(): boolean {
    return this.#db.isCorrupt && !this.#isResting
  }

  /** Finds damage in indexes and in runs that are not read. It repeats, and takes at most a 200th of the time. */
  async #verify(): Promise<void> {
    const [began, { signal }] = [performance.now(), this.#stopped]
    await this.#db.verify().catch((err: unknown) => {
      if (!signal.aborted) this.#log.warn({ err }, 'failed to verify the run database')
    })
    this.#follow()
    this.#after(Math.max(60_000, 200 * (performance.now() - began)), () => void this.#verify())
  }

  #after(ms: number, work: () => void): void {
    setTimeout(() => this.#stopped.signal.aborted || work(), ms).unref()
  }

  #follow(): void {
    if (this.#cluster.state().nodes.get(this.#cluster.self.node)?.tie_breaker) return
    const isBehind = this.#applied < trackingOf(this.#cluster.state()).last || this.#needsRepair
    if (this.#following || !isBehind || this.#stopped.signal.aborted) return
    this.#verified ??= Promise.race([
      this.#verify(),
      new Promise<void>((resolve) => this.#after(2000, resolve)),
    ])
    this.#following = this.#advance()
      .catch(async (err: unknown) => {
        this.#applied = -1
        if (!this.#stopped.signal.aborted)
          this.#log.warn({ err }, 'failed to update the run database; retrying')
        if (!this.#needsRepair) await pause(retryMs, this.#stopped.signal)
      })
      .then(() => {
        this.#following = undefined
        for (const check of this.#waiting) check()
        this.#follow()
      })
  }

  async #advance(): Promise<void> {
    if (this.#needsRepair) return this.#repair()
    if (this.#applied < 0) this.#applied = await this.#db.call('applied')
    const state = this.#cluster.state()
    if (this.#applied < trackingOf(state).trimmed) return this.#copy()
    let bytes = 0
    const batches = batchesAfter(state, this.#applied).filter(
      (batch, at) => !at || (bytes += batch.bytes) < 1 << 20,
    )
    const outcomes = await this.#db.call('apply', batches)
    for (const [at, { resource_version: index }] of batches.entries()) {
      this.#outcomes.set(index, outcomes[at] ?? [])
      this.#applied = index
    }
    for (const index of this.#outcomes.keys().take(Math.max(0, this.#outcomes.size - 1000)))
      this.#outcomes.delete(index)
  }

  async #repair(): Promise<void> {
    try {
      await this.#copy()
    } catch (err) {
      if (!this.#stopped.signal.aborted)
        this.#log.warn({ err }, 'failed to repair the run database; retrying')
      this.#isResting = true
      this.#after(retryMs, () => {
        this.#isResting = false
        this.#follow()
      })
    }
  }

  async #copy(): Promise<void> {
    const { signal } = this.#stopped
    const own = this.#db.isCorrupt ? damaged : this.#applied
    this.#applied = -1
    await this.#cluster.barrier()
    const state = this.#cluster.state()
    const indexes = await this.syncAll()
    const { trimmed } = trackingOf(state)
    const ranked = [...indexes].sort((a, b) => b[1] - a[1] || (a[0] < b[0] ? -1 : 1))
    const [node, best] = ranked[0] ?? ['', damaged]
    if (own === damaged ? best >= trimmed : best > own) {
      this.#log.info({ node }, 'copying the run database from another node')
      const request = { method: 'POST', path: '/tracking-export', timeoutMs: exportMs, signal } as const
      const { body } = await this.#cluster.peers.request(node, request)
      return this.#db.replace(chunksOf(body, 60_000, signal)).finally(() => body.destroy())
    }
    // Only one node salvages its database. The others then copy it, so that all have the same runs.
    const salvager = ranked.find(([, index]) => index < 0)?.[0]
    if (indexes.size < serversOf(state).size || (salvager && salvager !== this.#cluster.self.node))
      throw new Error('no reachable node has a complete run database')
    if (salvager) {
      this.#log.error('no node has an intact run database; continuing with the intact rows')
      return this.#db.salvage(trimmed, batchesAfter(state, trimmed))
    }
    // This happens after a recovery from a node that was behind. Nothing better will ever be available.
    this.#log.error({ applied: own }, 'no node has the latest runs; continuing without them')
    await this.#db.call('skipTo', trimmed)
  }
}
