import type { Cluster } from '../../cluster-interface/cluster.ts'

const flushMs = 3600_000
/** The maximum number of tokens per command. */
const mostAtOnce = 1000

/**
 * Tracks when tokens were last used. The times are held in memory and written to the cluster once an hour, so up to an
 * hour of them is lost when the agent stops.
 */
export class TokenUse {
  readonly #cluster: Cluster
  readonly #now: () => number
  readonly #at = new Map<string, number>()
  /** The tokens that were used since the last flush. */
  readonly #fresh = new Set<string>()
  readonly #timer: NodeJS.Timeout

  constructor(cluster: Cluster, now: () => number) {
    this.#cluster = cluster
    this.#now = now
    this.#timer = setInterval(() => void this.flush().catch(() => undefined), flushMs).unref()
  }

  used(sha256: string): void {
    this.#at.set(sha256, this.#now())
    this.#fresh.add(sha256)
  }

  /** Returns when this agent last saw the token, or undefined if it has not. */
  lastUsed(sha256: string): string | undefined {
    const at = this.#at.get(sha256)
    return at === undefined ? undefined : new Date(at).toISOString()
  }

  /** Writes the times to the cluster. Failed writes are retried at the next flush. */
  async flush(): Promise<void> {
    const { tokens } = this.#cluster.state()
    for (const sha256 of this.#at.keys())
      if (!tokens.has(sha256)) {
        this.#at.delete(sha256)
        this.#fresh.delete(sha256)
      }
    const due = [...this.#fresh]
    for (let from = 0; from < due.length; from += mostAtOnce) {
      const part = due.slice(from, from + mostAtOnce)
      const used = part.map((sha256) => ({ sha256, at: this.lastUsed(sha256) ?? '' }))
      await this.#cluster.propose(
        { type: 'tokens.used', used },
        { kind: 'node', node: this.#cluster.self.node },
      )
      for (const sha256 of part) this.#fresh.delete(sha256)
    }
  }

  close(): void {
    clearInterval(this.#timer)
  }
}
