import type { DriverOptions, OpenOptions } from './driver-api.ts'
import { bisect } from '../storage/segments.ts'
import type { Index } from '../core/types.ts'

/** Snapshots up to this size in bytes are never postponed because of their size. */
const SMALL_STATE = 1 << 20
/** For a large state, the log must grow to this multiple of the snapshot size before the next snapshot. */
const LOG_PER_STATE = 2
/** The inverse golden ratio. Its multiples modulo 1 are evenly spread. */
const GOLDEN = 0.618034
/** Without segments, the log is in memory, so a snapshot is due at this multiple of `snapshotBytes` at the latest. */
const MAX_LOG = 4
/** The log retained for members that are catching up, as multiples of `snapshotBytes` and of the snapshot size. */
const RETAINED = 8
const RETAINED_PER_STATE = 4
/** Entries move to segments when this multiple of `snapshotBytes` can move. The log of a small state stays shorter. */
const MOVED_AT_ONCE = 2

/** Decides when a snapshot is due, how much log is retained, and how much of it stays in memory. */
export class Retention {
  readonly #o: OpenOptions
  readonly #options: DriverOptions
  /** A per-member factor from 1 to 1.5 that staggers snapshots. Simultaneous snapshots would stall writes. */
  readonly #turn: number

  constructor(o: OpenOptions, options: DriverOptions) {
    this.#o = o
    this.#options = options
    this.#turn = 1 + ((o.id * GOLDEN) % 1) / 2
  }

  /**
   * Returns whether the log has grown enough for a snapshot. For a large state, it must reach twice the snapshot size,
   * so that each byte of log costs at most about half a byte of snapshot (thesis 5.1.3).
   */
  isSnapshotDue(applied: Index): boolean {
    const { snapshotEntries, snapshotBytes, maxLogBytes } = this.#options
    const { store } = this.#o
    const { index = 0, bytes = 0 } = store.snapshot() ?? {}
    const grown = store.bytesAfter(index)
    if (applied - index < snapshotEntries * this.#turn && grown < snapshotBytes * this.#turn) return false
    if (!this.#usesSegments)
      return grown >= Math.min(LOG_PER_STATE * (bytes - SMALL_STATE), MAX_LOG * snapshotBytes)
    const small = Math.min(SMALL_STATE, snapshotBytes / 2)
    return grown >= Math.min(LOG_PER_STATE * (bytes - small), maxLogBytes / 3) * this.#turn
  }

  /**
   * Returns the last entry to forget after a snapshot. `receivers` and `followers` are the positions of the members
   * that are being sent a snapshot, and of all members that respond.
   */
  compactTo(receivers: readonly Index[], followers: readonly Index[]): Index {
    const { trailingEntries, snapshotBytes, maxLogBytes } = this.#options
    const { store } = this.#o
    const { index = 0, bytes = 0 } = store.snapshot() ?? {}
    let keep = trailingEntries
    while (keep > 0 && store.bytesAfter(index - keep) > snapshotBytes) keep = keep >> 1
    // Limit the retained log, so that a slow receiver cannot block compaction forever.
    const within = (limit: number) => (at: Index) => store.bytesAfter(at) <= limit
    if (!this.#usesSegments)
      return Math.min(index - keep, ...receivers.filter(within(RETAINED * snapshotBytes)))
    const limit = Math.min(Math.max(RETAINED * snapshotBytes, RETAINED_PER_STATE * bytes), maxLogBytes / 2)
    const inUse = [...receivers, ...followers.filter((at) => at >= store.firstIndex() - 1)]
    // Any member may lead when an absent one returns, so all retain the log that is cheaper to send than the snapshot.
    return Math.min(index - keep, this.#beforeLast(Math.min(bytes, limit)), ...inUse.filter(within(limit)))
  }

  /** Returns the last entry to move from memory to segments, or undefined if too few can move. */
  moveTo(applied: Index): Index | undefined {
    const { snapshotBytes } = this.#options
    const { store } = this.#o
    const staying = Math.max(snapshotBytes, store.bytesAfter(applied))
    const movable = (store.segments?.memoryBytes() ?? 0) - staying
    if (movable < MOVED_AT_ONCE * snapshotBytes || !this.#usesSegments) return undefined
    return this.#beforeLast(staying)
  }

  /** Returns the first index that is followed by at most `bytes` of log. */
  #beforeLast(bytes: number): Index {
    const { store } = this.#o
    return bisect(store.firstIndex() - 1, store.lastIndex(), (at) => store.bytesAfter(at) <= bytes)
  }

  get #usesSegments(): boolean {
    return this.#o.store.segments !== undefined
  }
}
