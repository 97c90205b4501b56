import { pause } from '../../peer-io.ts'
import { priorities, type Priority } from '../../store.ts'
import { blockBytes } from '../block-hash.ts'

const largestStep = 128 * blockBytes
/** A priority is in use for this many ms after its last bytes. */
const activeMs = 1000
/** A transfer that yields still moves one block in this many ms, so that neither side takes it for stalled. */
const trickleMs = 1000
/** It also runs freely at the end of each minute. Otherwise one endless download would stop all syncs and repairs. */
const cycleMs = 60_000
const freeMs = 10_000

/** Shares this node's network between transfers by priority, and limits the rate of those in the background. */
export class Bandwidth {
  readonly #limit: () => number | undefined
  readonly #now: () => number
  /** For each priority, when a more urgent one began to move bytes, and when it last did. */
  readonly #outranked = new Map<Priority, { since: number; last: number }>()
  /** The time at which the limit allows the background bytes so far. */
  #allowedAt = 0

  /** `limit` returns the most bytes per second that syncs and repairs may send and receive together. */
  constructor(limit: () => number | undefined = () => undefined, now = () => performance.now()) {
    this.#limit = limit
    this.#now = now
  }

  /** Returns how many bytes a transfer may move before it calls `pace`. It is a multiple of the block size. */
  step(priority: Priority): number {
    const limit = (priority !== 'foreground' && this.#limit()) || Infinity
    const bytes = this.#yields(priority) ? 1 : Math.min(largestStep, limit / 10)
    return Math.ceil(bytes / blockBytes) * blockBytes
  }

  /** Counts bytes that were moved, and returns how many ms the transfer must wait. */
  count(priority: Priority, bytes: number): number {
    const now = this.#now()
    for (const lower of priorities.slice(priorities.indexOf(priority) + 1)) {
      const before = this.#outranked.get(lower)
      this.#outranked.set(lower, {
        since: before && now - before.last < freeMs ? before.since : now,
        last: now,
      })
    }
    if (priority === 'foreground') return 0
    const limit = this.#limit()
    // A step that began before the limit was lowered must not stall all others.
    const costMs = limit ? Math.min(1000, (1000 * bytes) / limit) : 0
    this.#allowedAt = Math.max(this.#allowedAt, now - costMs) + costMs
    return Math.max(
      this.#allowedAt - now,
      this.#yields(priority) ? trickleMs * Math.min(1, bytes / blockBytes) : 0,
    )
  }

  /** Counts bytes that were moved, and waits until the transfer may go on or the signal aborts. */
  async pace(priority: Priority, bytes: number, signal?: AbortSignal): Promise<void> {
    const ms = this.count(priority, bytes)
    if (ms >= 1) await pause(ms, signal)
  }

  /** Yields chunks at the pace of their priority. */
  async *paced(
    priority: Priority,
    chunks: AsyncIterable<Buffer>,
    signal?: AbortSignal,
  ): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      yield chunk
      await this.pace(priority, chunk.length, signal)
    }
  }

  #yields(priority: Priority): boolean {
    const now = this.#now()
    const urgent = this.#outranked.get(priority)
    return !!urgent && now - urgent.last < activeMs && (now - urgent.since) % cycleMs < cycleMs - freeMs
  }
}
