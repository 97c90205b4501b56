import type { DriverOptions, OpenOptions, StateMachine } from './driver-api.ts'
import { members } from '../core/confchange.ts'
import { systemEnv } from './env.ts'
import type { Metrics } from './metrics.ts'
import type { RaftNode } from '../core/node.ts'
import { Sessions, splitRows, withRows, type SessionRow } from './sessions.ts'
import { StoreError, type SnapshotBytes, type SnapshotPoint, type SnapshotSource } from '../storage/store.ts'
import { Transfers } from './transfers.ts'
import { RaftError, assertInvariant, type Index, type SnapshotMessage } from '../core/types.ts'

/** Snapshots up to this size in bytes are never postponed because of their size. */
const SMALL_STATE = 1 << 20
/** For a large state, the log must grow to this multiple of the snapshot size before the next snapshot. */
const LOG_PER_STATE = 2
/** The inverse golden ratio. Its multiples modulo 1 are evenly spread. */
const GOLDEN = 0.618034
/** The log is in memory, so a snapshot is due at this multiple of `snapshotBytes`, regardless of the state's size. */
const MAX_LOG = 4

export interface SnapshotHost {
  readonly node: RaftNode
  rows(): readonly SessionRow[]
  /** Makes all applied entries durable in the state machine's storage. */
  flush(): Promise<void>
  fatal(e: unknown): void
  schedule(): void
}

/** How many times `snapshotBytes` of log may be kept for members that are being sent a snapshot. */
const RETAINED = 8

/** Takes, sends and receives snapshots. The log can be compacted only after a snapshot is taken. */
export class Snapshots {
  readonly #o: OpenOptions
  readonly #options: DriverOptions
  readonly #metrics: Metrics
  readonly #host: SnapshotHost
  #taking: Promise<void> | undefined
  #receiving: { readonly done: Promise<unknown>; readonly cut: (why: RaftError) => void } | undefined
  readonly #transfers: Transfers

  constructor(o: OpenOptions, options: DriverOptions, metrics: Metrics, host: SnapshotHost) {
    this.#o = o
    this.#options = options
    this.#metrics = metrics
    this.#host = host
    this.#transfers = new Transfers(o, {
      node: host.node,
      env: o.env ?? systemEnv,
      bytesPerSecond: options.snapshotBytesPerSecond,
      fatal: (e) => host.fatal(e),
      ended: (ok) => {
        if (ok) metrics.snapshotsSent++
        else metrics.snapshotsFailed++
        host.schedule()
      },
    })
  }

  /** Resolves when no snapshot work is writing to the disk. */
  async idle(): Promise<void> {
    await this.#taking
  }

  maybeTake(): void {
    this.#transfers.tidy()
    const { store } = this.#o
    const { node } = this.#host
    if (this.#taking || node.hasPendingSnapshot) return
    const have = store.snapshot()?.index ?? 0
    const index = node.appliedIndex
    const wanted = node.takeSnapshotWanted() && this.#isWanted(have)
    if (index <= have || !(this.#isDue(index, have) || wanted)) return
    this.#taking = this.#take(index).then(
      () => {
        this.#taking = undefined
        this.#host.schedule()
      },
      (e: unknown) => {
        this.#taking = undefined
        this.#host.fatal(e)
      },
    )
  }

  /**
   * Returns whether the log has grown enough for a snapshot. For a large state, it must reach twice the snapshot size,
   * so that each byte of log costs about half a byte of snapshot (thesis 5.1.3).
   */
  #isDue(index: Index, have: Index): boolean {
    const { snapshotEntries, snapshotBytes } = this.#options
    const { store } = this.#o
    const grown = store.bytesAfter(have)
    const turn = this.#turn
    if (index - have < snapshotEntries * turn && grown < snapshotBytes * turn) return false
    const last = store.snapshot()?.bytes ?? 0
    return grown >= Math.min(LOG_PER_STATE * (last - SMALL_STATE), MAX_LOG * snapshotBytes)
  }

  /** A per-member factor from 1 to 1.5 that staggers snapshots. Simultaneous snapshots would stall writes. */
  get #turn(): number {
    return 1 + ((this.#o.id * GOLDEN) % 1) / 2
  }

  /** Returns whether a requested snapshot is still needed. The request may predate the last snapshot. */
  #isWanted(have: Index): boolean {
    const meta = this.#o.store.snapshot()
    if (!meta || meta.bytes === 0 || have < this.#o.store.firstIndex() - 1) return true
    return members(this.#host.node.conf).some((id) => !members(meta.conf).includes(id))
  }

  async #take(index: Index): Promise<void> {
    const { store } = this.#o
    const { data, ...at } = this.image(index)
    await this.#host.flush()
    await store.createSnapshot(at, data)
    this.#metrics.snapshotsTaken++
    const to = this.#compactTo()
    if (to >= store.firstIndex()) await store.compact(to)
    this.#o.log?.info('snapshot taken', { index, firstIndex: store.firstIndex() })
  }

  /** Returns a snapshot at the applied index. Its data is read later, while entries continue to be applied. */
  image(index = this.#host.node.appliedIndex): SnapshotPoint & { readonly data: SnapshotSource } {
    const { store, stateMachine } = this.#o
    const term = store.term(index)
    assertInvariant(term !== undefined, () => `applied entry ${index} is not in the log`)
    const { conf } = this.#host.node
    const rows = this.#host.rows()
    const image = stateMachine.snapshot()
    // The state machine does not see configurations, registrations and empty entries.
    assertInvariant(image.index <= index, () => `the state machine is at ${image.index}, beyond ${index}`)
    return { index, term, conf, data: withRows(rows, image.data) }
  }

  #compactTo(): Index {
    const { store } = this.#o
    const { trailingEntries, snapshotBytes } = this.#options
    const index = store.snapshot()?.index ?? 0
    let keep = trailingEntries
    while (keep > 0 && store.bytesAfter(index - keep) > snapshotBytes) keep = keep >> 1
    // Limit the retained log, so that a slow receiver cannot block compaction forever.
    const inUse = this.#transfers.needed().filter((at) => store.bytesAfter(at) <= RETAINED * snapshotBytes)
    return Math.min(index - keep, ...inUse)
  }

  send(m: SnapshotMessage): void {
    this.#transfers.send(m)
  }

  /**
   * Stores an incoming snapshot before the core is told about it. A new transfer cancels the previous one, whose
   * sender has given up and whose connection may be dead.
   */
  async receive(m: SnapshotMessage, data: SnapshotBytes): Promise<void> {
    while (this.#receiving && this.#isNews(m)) {
      this.#receiving.cut(new RaftError('dropped', 'another snapshot came'))
      await this.#receiving.done
    }
    if (!this.#isNews(m)) return // the core answers without the data
    if (this.#host.node.hasPendingSnapshot) throw new RaftError('busy', 'a snapshot is being installed')
    const { promise: broken, reject: cut } = Promise.withResolvers<never>()
    broken.catch(() => {})
    const work = this.#store(m, (from) => ofSender(data(from), broken))
    const done = work.catch(() => {}).then(() => (this.#receiving = undefined))
    this.#receiving = { done, cut }
    await work
  }

  #isNews({ term, meta }: SnapshotMessage): boolean {
    const { node } = this.#host
    return term >= node.term && meta.index > node.commitIndex
  }

  async #store(m: SnapshotMessage, data: SnapshotBytes): Promise<void> {
    try {
      await this.#o.store.receiveSnapshot(m.meta, data)
    } catch (e) {
      if (e instanceof StoreError) this.#host.fatal(e)
      throw e
    }
  }
}

/** Wraps the sender's errors, so that they are not mistaken for local storage errors. Aborts when `broken` rejects. */
async function* ofSender(data: SnapshotSource, broken: Promise<never>): SnapshotSource {
  const pieces = data[Symbol.asyncIterator]()
  try {
    for (;;) {
      const next = await Promise.race([pieces.next(), broken])
      if (next.done) return
      yield next.value
    }
  } catch (cause) {
    throw new RaftError('dropped', `the snapshot broke off: ${String(cause)}`, { cause })
  } finally {
    // Do not await this, because a pending read may never complete.
    pieces.return?.().catch(() => {})
  }
}

export async function restoreFrom(
  data: AsyncIterable<Uint8Array>,
  index: Index,
  stateMachine: StateMachine,
): Promise<Sessions> {
  const { rows, image } = await splitRows(data)
  await stateMachine.restore(index, rows, image)
  return new Sessions(rows)
}
