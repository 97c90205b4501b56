import type { LogStore, Segment } from '../storage/store.ts'
import {
  InvariantError,
  type AppendMessage,
  type Entry,
  type Index,
  type LogView,
  type NodeId,
  type Term,
} from '../core/types.ts'

/** The maximum number of delayed appends per follower. It is above the core's limit on appends in flight. */
const MAX_WAITING = 128

/** Stands for an entry in a segment. Its data has only a typical length, which the core uses for flow control. */
class Placeholder implements Entry {
  readonly index: Index
  readonly term: Term
  readonly data: Uint8Array

  constructor(index: Index, term: Term, data: Uint8Array) {
    this.index = index
    this.term = term
    this.data = data
  }

  /** Applying, storing and encoding all read the kind, so none of them can take this for the real entry. */
  get kind(): never {
    throw new InvariantError(`entry ${this.index} was used before it was read from its segment`)
  }
}

/**
 * Returns the core's view of a store. The core is synchronous, so it gets placeholders for the entries in segments.
 * Those entries are already applied, and the core only puts them into appends.
 */
export function withPlaceholders(store: LogStore): LogView {
  return {
    initial: () => store.initial(),
    firstIndex: () => store.firstIndex(),
    lastIndex: () => store.lastIndex(),
    term: (index) => store.term(index),
    snapshot: () => store.snapshot(),
    entries(lo, hi, maxBytes) {
      const segment = store.segments?.at(lo)
      if (!segment) return store.entries(lo, hi, maxBytes)
      const { first, last, term, bytes } = segment
      const data = new Uint8Array(Math.floor(bytes / (last - first + 1)))
      return Array.from(
        { length: Math.min(hi, last + 1) - lo },
        (_, i) => new Placeholder(lo + i, term, data),
      )
    },
  }
}

export interface ReaderHost {
  send(m: AppendMessage): void
  unreadable(segment: Segment, error: unknown): void
  fatal(e: unknown): void
}

/**
 * Replaces the placeholders in appends with the stored entries, without blocking. To Raft, a slow read is a delayed
 * message, and a failed read is a lost one.
 */
export class SegmentReader {
  readonly #store: LogStore
  readonly #host: ReaderHost
  readonly #waiting = new Map<NodeId, AppendMessage[]>()

  constructor(store: LogStore, host: ReaderHost) {
    this.#store = store
    this.#host = host
  }

  /**
   * Takes over an append that needs a read, or that must not overtake such an append. Returns false if the caller
   * should send it.
   */
  delays(m: AppendMessage): boolean {
    const queue = this.#waiting.get(m.to)
    if (queue) {
      // The core repeats a probe after every heartbeat.
      if (queue.length < MAX_WAITING && !queue.some((other) => sameEntries(other, m))) queue.push(m)
      return true
    }
    if (!(m.entries[0] instanceof Placeholder)) return false
    this.#drain(m.to, [m]).catch((e: unknown) => this.#host.fatal(e))
    return true
  }

  async #drain(to: NodeId, queue: AppendMessage[]): Promise<void> {
    this.#waiting.set(to, queue)
    for (; queue[0]; queue.shift()) {
      const filled = await this.#fill(queue[0])
      // The follower would reject all appends after a lost one.
      if (!filled) break
      this.#host.send(filled)
    }
    this.#waiting.delete(to)
  }

  async #fill(m: AppendMessage): Promise<AppendMessage | undefined> {
    if (!(m.entries[0] instanceof Placeholder)) return m
    const { segments } = this.#store
    const segment = segments?.at(m.prevIndex + 1)
    if (!segments || !segment) return undefined
    try {
      const stored = await segments.read(segment)
      return { ...m, entries: m.entries.map((e) => stored[e.index - segment.first] ?? e) }
    } catch (error) {
      // Compaction may have removed the file during the read.
      if (segments.at(segment.first)) this.#host.unreadable(segment, error)
      return undefined
    }
  }
}

function sameEntries(a: AppendMessage, b: AppendMessage): boolean {
  return a.term === b.term && a.prevIndex === b.prevIndex && a.entries.length === b.entries.length
}
