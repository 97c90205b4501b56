import type { NodeId } from '../../raft/index.ts'

/**
 * Tracks how long the leader has not heard from each member. Time accumulates per check, so that a leader that was
 * paused or suspended does not count the pause against others.
 */
export class LastContact {
  readonly #clock: () => number
  readonly #limits: { readonly lostMs: number; readonly lookEveryMs: number }
  readonly #msSinceContact = new Map<NodeId, number>()
  #checkedAt: number | undefined

  constructor(clock: () => number, limits: { readonly lostMs: number; readonly lookEveryMs: number }) {
    this.#clock = clock
    this.#limits = limits
  }

  look(progress: ReadonlyMap<NodeId, { readonly recentActive: boolean }>): void {
    const now = this.#clock()
    const passed = Math.min(now - (this.#checkedAt ?? now), 2 * this.#limits.lookEveryMs)
    this.#checkedAt = now
    for (const [member, { recentActive }] of progress)
      this.#msSinceContact.set(member, recentActive ? 0 : (this.#msSinceContact.get(member) ?? 0) + passed)
  }

  isLost(member: NodeId): boolean {
    return (this.#msSinceContact.get(member) ?? 0) >= this.#limits.lostMs
  }

  /** Resets the counters when this agent stops being the leader. */
  forget(): void {
    this.#msSinceContact.clear()
    this.#checkedAt = undefined
  }
}
