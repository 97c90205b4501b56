// A blob lease protects a blob that no row names yet. See docs/design/garbage-collection.md.

/**
 * A released lease stays in effect for this many ms. A proposal whose outcome is unknown may still commit, and the next
 * try of a failed operation needs the same blobs.
 */
export const lingerMs = 30_000

/** Lists the blobs of a durable record, such as a report that is not sent yet. Such a lease outlasts a restart. */
export type LeaseSource = () => Promise<Iterable<string>> | Iterable<string>

/** The leases of this agent's own work. They are in memory, because a restart ends that work. */
export class LocalLeases {
  /** The digests of each open lease. */
  readonly #open = new Map<object, Set<string>>()
  /** When each timed lease ends, in monotonic ms. */
  readonly #timed = new Map<string, number>()
  readonly #sources: LeaseSource[] = []
  /** All that was leased at the last renewal or has been since. It only grows during a collection. */
  #inEffect = new Set<string>()
  #sinceRenewal = new Set<string>()

  has(sha256: string): boolean {
    return this.#inEffect.has(sha256)
  }

  get isEmpty(): boolean {
    return !this.#inEffect.size
  }

  /** Whether an open lease other than that of `except` names a blob. */
  isOpen(sha256: string, except?: object): boolean {
    return this.#open.entries().some(([owner, blobs]) => owner !== except && blobs.has(sha256))
  }

  take(owner: object, sha256: string): void {
    this.#open.set(owner, (this.#open.get(owner) ?? new Set<string>()).add(sha256))
    this.#add(sha256)
  }

  release(owner: object): void {
    for (const sha256 of this.#open.get(owner) ?? []) this.takeFor(sha256, lingerMs)
    this.#open.delete(owner)
  }

  /** Leases a blob for at least this many ms. */
  takeFor(sha256: string, ms: number): void {
    this.#timed.set(sha256, Math.max(this.#timed.get(sha256) ?? 0, performance.now() + ms))
    this.#add(sha256)
  }

  /** All sources must be added before garbage collection starts. */
  addSource(source: LeaseSource): void {
    this.#sources.push(source)
  }

  /** Returns all leased digests. Timed leases end only here, after `barrier` has shown that there is a leader. */
  async list(barrier: () => Promise<void>): Promise<Set<string>> {
    const now = performance.now()
    await barrier()
    for (const [sha256, until] of this.#timed) if (until <= now) this.#timed.delete(sha256)
    const leased = new Set(this.#timed.keys())
    for (const blobs of this.#open.values()) for (const sha256 of blobs) leased.add(sha256)
    // Sources come last, because an operation writes its record before it releases its lease.
    for (const source of this.#sources) for (const sha256 of await source()) leased.add(sha256)
    return leased
  }

  /** Lets the leases that have ended take effect, and returns their digests. It must not run during a sweep. */
  async renew(barrier: () => Promise<void>): Promise<Set<string>> {
    this.#sinceRenewal = new Set()
    const leased = (await this.list(barrier)).union(this.#sinceRenewal)
    const released = this.#inEffect.difference(leased)
    this.#inEffect = leased
    return released
  }

  #add(sha256: string): void {
    this.#inEffect.add(sha256)
    this.#sinceRenewal.add(sha256)
  }
}
