import type { NodeId } from '../../raft/index.ts'

/**
 * Tracks how long the leader has not heard from each member. Time accumulates per check, so that a leader that was
 * paused or suspended does not count the pause against others.
 */
export class LastContact {
  readonly #clock: () => number
  readonly #limits: { readonly lostMs: number; readonly lookEveryMs: number }
  readonly #silent = new Map<NodeId, number>()
  #lookedAt: number | undefined

  constructor(clock: () => number, limits: { readonly lostMs: number; readonly lookEveryMs: number }) {
    this.#clock = clock
    this.#limits = limits
  }

  look(progress: ReadonlyMap<NodeId, { readonly recentActive: boolean }>): void {
    const now = this.#clock()
    const passed = Math.min(now - (this.#lookedAt ?? now), 2 * this.#limits.lookEveryMs)
    this.#lookedAt = now
    for (const [member, { recentActive }] of progress)
      this.#silent.set(member, recentActive ? 0 : (this.#silent.get(member) ?? 0) + passed)
  }

  isLost(member: NodeId): boolean {
    return (this.#silent.get(member) ?? 0) >= this.#limits.lostMs
  }

  /** Resets the counters when this agent stops being the leader. */
  forget(): void {
    this.#silent.clear()
    this.#lookedAt = undefined
  }
}
