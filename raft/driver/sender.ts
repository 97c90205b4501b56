import type { Member } from './member.ts'
import { SegmentReader } from './segment-reader.ts'
import type { Snapshots } from './snapshots.ts'
import type { AppendMessage, Index, Message, NodeId, Term } from '../core/types.ts'

/** The maximum delay of an append that carries only a commit index. */
const HOLD_MS = 5

/** The state of appends and commit notifications for one follower. */
interface Follower {
  /** The highest commit index sent to the follower in an append. */
  told: Index
  /** The entry that a client of the follower is waiting for. Its commit is sent without delay. */
  wanted: Index
  /** A delayed append that carries only a commit index. */
  held: AppendMessage | undefined
  /** The position of the last append with entries. */
  last?: { readonly term: Term; readonly prevIndex: Index }
}

/**
 * Sends messages. An append that carries only a commit index is delayed briefly, because the next entries usually
 * follow and carry it too. This halves the messages for a client that writes sequentially.
 */
export class Sender {
  readonly #m: Member
  readonly #snapshots: Snapshots
  readonly #reader: SegmentReader
  readonly #followers = new Map<NodeId, Follower>()
  #stopTimer: (() => void) | undefined

  constructor(m: Member, snapshots: Snapshots) {
    this.#m = m
    this.#snapshots = snapshots
    this.#reader = new SegmentReader(m.o.store, {
      send: (append) => {
        if (!m.stopped) this.#transmit([append])
      },
      unreadable: (segment, error) => snapshots.replace(segment, error),
      fatal: (e) => m.fatal(e),
    })
  }

  send(messages: readonly Message[]): void {
    if (messages.length === 0) return
    const now: Message[] = []
    for (const m of messages) {
      if (m.to === this.#m.o.id) continue
      if (m.type === 'snapshot') this.#snapshots.send(m)
      else if (m.type === 'append') this.#append(m, now)
      else {
        // The follower needs the commit index before it can serve the read.
        if (m.type === 'readIndexReply') this.#release(this.#follower(m.to), now)
        now.push(m)
      }
    }
    this.#leave(now)
  }

  /** Records that a client of this follower is waiting for the entry at `index`. */
  awaits(id: NodeId, index: Index): void {
    this.#follower(id).wanted = index
  }

  /** Sends all delayed messages. */
  release(): void {
    this.#stopTimer?.()
    this.#stopTimer = undefined
    const now: Message[] = []
    for (const f of this.#followers.values()) this.#release(f, now)
    this.#leave(now)
  }

  #append(m: AppendMessage, now: Message[]): void {
    const f = this.#follower(m.to)
    // This append replaces the delayed one, because the commit index never decreases.
    f.held = undefined
    if (m.entries.length === 0 && f.wanted <= f.told) {
      f.held = m
      this.#stopTimer ??= this.#m.env.after(HOLD_MS, () => this.release())
    } else {
      f.told = m.commit
      now.push(this.#withoutRepeats(m, f))
    }
  }

  /**
   * The core repeats a probe after every heartbeat, which goes on for minutes while the follower installs a snapshot. A
   * probe without entries gets an answer too, and the core then sends them again if they were lost.
   */
  #withoutRepeats(m: AppendMessage, f: Follower): AppendMessage {
    if (m.entries.length === 0) return m
    const isRepeat = f.last?.term === m.term && f.last.prevIndex === m.prevIndex
    f.last = { term: m.term, prevIndex: m.prevIndex }
    return isRepeat && this.#m.node.status().progress.get(m.to)?.state === 'probe' ? { ...m, entries: [] } : m
  }

  #release(f: Follower, now: Message[]): void {
    if (!f.held) return
    f.told = f.held.commit
    now.push(f.held)
    f.held = undefined
  }

  #leave(now: readonly Message[]): void {
    this.#transmit(now.filter((m) => m.type !== 'append' || !this.#reader.delays(m)))
  }

  #transmit(now: readonly Message[]): void {
    if (now.length === 0 || this.#m.failed) return
    this.#m.metrics.messagesOut += now.length
    this.#m.o.transport.send(now)
  }

  #follower(id: NodeId): Follower {
    let f = this.#followers.get(id)
    if (!f) this.#followers.set(id, (f = { told: 0, wanted: 0, held: undefined }))
    return f
  }
}
