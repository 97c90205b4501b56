import type { OpenOptions } from './driver-api.ts'
import type { Env } from './env.ts'
import type { RaftNode } from '../core/node.ts'
import { StoreError, type HeldSnapshot, type SnapshotSource } from '../storage/store.ts'
import type { Index, NodeId, SnapshotMessage } from '../core/types.ts'

export interface TransferHost {
  readonly node: RaftNode
  readonly env: Env
  readonly bytesPerSecond: number
  ended(ok: boolean): void
  unreadable(index: Index, error: StoreError): void
  fatal(e: unknown): void
}

/** A snapshot transfer to one member. It lasts across retries, until the member has caught up from the log. */
interface Transfer {
  readonly held: HeldSnapshot
  state: 'running' | 'waiting' | 'broken' | 'delivered'
  /** When the last attempt ended. */
  endedAt: number
  /** The start offset of the last attempt, and the number of consecutive attempts without progress. */
  from: number
  stalled: number
  /** Like `stalled`, but not reset when the transfer switches to a newer snapshot. */
  failures: number
}

/** After this many attempts without progress, the transfer restarts with the newest snapshot. */
const MAX_STALLED = 3
/** The initial retry delay. It doubles with each attempt that makes no progress. */
const BACKOFF_MS = 50
const MAX_BACKOFF_MS = 2_000
const KEEP_MS = 60_000

/**
 * Tracks outgoing snapshots. An interrupted transfer resumes with the same snapshot. Restarting with a newer one
 * would never finish if a transfer takes longer than a connection lasts.
 */
export class Transfers {
  readonly #o: OpenOptions
  readonly #host: TransferHost
  readonly #byMember = new Map<NodeId, Transfer>()

  constructor(o: OpenOptions, host: TransferHost) {
    this.#o = o
    this.#host = host
  }

  /**
   * Returns the indexes after which receivers will need entries. Compacting those entries would require another
   * snapshot.
   */
  needed(): Index[] {
    return [...this.#byMember].map(([to, { held }]) => Math.max(held.meta.index, this.#match(to)))
  }

  /** Drops abandoned transfers, and those whose receiver has passed the compaction point. */
  tidy(): void {
    if (this.#byMember.size === 0) return
    const { node, env } = this.#host
    const newest = this.#o.store.snapshot()?.index ?? 0
    for (const [to, t] of this.#byMember) {
      if (t.state === 'running' || t.state === 'waiting') continue
      const caughtUp = t.state === 'delivered' && this.#match(to) >= newest
      // Installing a large snapshot takes minutes, during which the member still responds to heartbeats.
      const installing = t.state === 'delivered' && node.status().progress.get(to)?.recentActive
      const abandoned = !installing && env.now() - t.endedAt > KEEP_MS
      if (caughtUp || node.role !== 'leader' || abandoned) this.#drop(to)
    }
  }

  #match(to: NodeId): Index {
    return this.#host.node.status().progress.get(to)?.match ?? 0
  }

  /** Sends a snapshot. If an attempt is already running or scheduled, its result also answers this request. */
  send(m: SnapshotMessage): void {
    const state = this.#byMember.get(m.to)?.state
    if (state === 'running' || state === 'waiting') return
    const transfer = this.#find(m)
    if (!transfer) {
      this.#report(m.to, false)
      return
    }
    const { meta } = transfer.held
    transfer.state = 'running'
    this.#o.log?.info('sending a snapshot', { to: m.to, index: meta.index, bytes: meta.bytes })
    const work = this.#o.transport.sendSnapshot({ ...m, meta }, (from) => this.#data(transfer, from))
    work.then(
      () => {
        this.#release(transfer)
        this.#end(m.to, transfer, 'delivered')
      },
      (e: unknown) => {
        this.#o.log?.warn('a snapshot was not delivered', { to: m.to, error: String(e) })
        this.#retryLater(m.to, transfer)
      },
    )
  }

  /** Returns the existing transfer if it can be resumed. Otherwise, creates one for the snapshot in the message. */
  #find(m: SnapshotMessage): Transfer | undefined {
    const { store } = this.#o
    const before = this.#byMember.get(m.to)
    if (before && this.#isUseful(before, m.to)) return before
    if (before) this.#drop(m.to)
    if (store.snapshot()?.index !== m.meta.index) return undefined
    const held = store.holdSnapshot()
    const failures = before?.failures ?? 0
    const transfer: Transfer = { held, state: 'broken', endedAt: 0, from: -1, stalled: 0, failures }
    this.#byMember.set(m.to, transfer)
    return transfer
  }

  #isUseful({ held, state, stalled }: Transfer, to: NodeId): boolean {
    const { index } = held.meta
    if (state === 'delivered' || stalled >= MAX_STALLED) return false
    return index + 1 >= this.#o.store.firstIndex() && this.#match(to) < index
  }

  #retryLater(to: NodeId, transfer: Transfer): void {
    const wait = Math.min(MAX_BACKOFF_MS, BACKOFF_MS * 2 ** transfer.failures)
    transfer.state = 'waiting'
    transfer.stalled++
    transfer.failures++
    this.#host.env.after(wait, () => this.#end(to, transfer, 'broken'))
  }

  #end(to: NodeId, transfer: Transfer, state: 'broken' | 'delivered'): void {
    transfer.state = state
    transfer.endedAt = this.#host.env.now()
    this.#report(to, state === 'delivered')
  }

  #report(to: NodeId, ok: boolean): void {
    this.#host.node.reportSnapshot(to, ok)
    this.#host.ended(ok)
  }

  #drop(to: NodeId): void {
    const transfer = this.#byMember.get(to)
    this.#byMember.delete(to)
    if (transfer) this.#release(transfer)
  }

  #release({ held }: Transfer): void {
    held.release().catch((e: unknown) => this.#host.fatal(e))
  }

  /** Reads the snapshot at the limited rate. */
  async *#data(transfer: Transfer, from: number): SnapshotSource {
    const { env, bytesPerSecond } = this.#host
    if (from > transfer.from && from > 0) transfer.stalled = transfer.failures = 0
    transfer.from = from
    try {
      yield* paced(transfer.held.read(from), env, bytesPerSecond)
    } catch (e) {
      if (e instanceof StoreError && e.code !== 'closed') {
        transfer.stalled = MAX_STALLED
        this.#host.unreadable(transfer.held.meta.index, e)
      }
      throw e
    }
  }
}

/** Yields the same bytes, limited to `bytesPerSecond`. */
export async function* paced(data: SnapshotSource, env: Env, bytesPerSecond: number): SnapshotSource {
  const start = env.now()
  let sent = 0
  for await (const piece of data) {
    yield piece
    sent += piece.length
    const early = (sent / bytesPerSecond) * 1000 - (env.now() - start)
    if (early > 0) await new Promise<void>((resolve) => env.after(early, resolve))
  }
}
