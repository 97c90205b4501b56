import type { DriverOptions, OpenOptions, StateMachine } from './driver-api.ts'
import { members } from '../core/confchange.ts'
import { systemEnv } from './env.ts'
import type { Metrics } from './metrics.ts'
import type { RaftNode } from '../core/node.ts'
import { Retention } from './retention.ts'
import { Sessions, splitRows, withRows, type SessionRow } from './sessions.ts'
import {
  StoreError,
  type Segment,
  type SnapshotBytes,
  type SnapshotPoint,
  type SnapshotSource,
} from '../storage/store.ts'
import { Transfers } from './transfers.ts'
import { RaftError, assertInvariant, type Index, type SnapshotMessage } from '../core/types.ts'

export interface SnapshotHost {
  readonly node: RaftNode
  rows(): readonly SessionRow[]
  /** Makes all applied entries durable in the state machine's storage. */
  flush(): Promise<void>
  fatal(e: unknown): void
  schedule(): void
}

/** Takes, sends and receives snapshots, and shortens the log: on disk after a snapshot, and in memory in between. */
export class Snapshots {
  readonly #o: OpenOptions
  readonly #options: DriverOptions
  readonly #metrics: Metrics
  readonly #host: SnapshotHost
  #taking: Promise<void> | undefined
  #moving: Promise<void> | undefined
  /** The last entry of the newest segment that could not be read. */
  #damaged: Index = 0
  /** The index of a snapshot that could not be read, or -1. */
  #unreadable: Index = -1
  readonly #retention: Retention
  #receiving: { readonly done: Promise<unknown>; readonly cut: (why: RaftError) => void } | undefined
  readonly #transfers: Transfers

  constructor(o: OpenOptions, options: DriverOptions, metrics: Metrics, host: SnapshotHost) {
    this.#o = o
    this.#options = options
    this.#metrics = metrics
    this.#host = host
    this.#retention = new Retention(o, options)
    this.#transfers = new Transfers(o, {
      node: host.node,
      env: o.env ?? systemEnv,
      bytesPerSecond: options.snapshotBytesPerSecond,
      unreadable: (index, error) => this.#retake(index, error),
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
    await this.#moving
  }

  maybeTake(): void {
    this.#transfers.tidy()
    const { store } = this.#o
    const { node } = this.#host
    if (this.#taking || node.hasPendingSnapshot) return
    const have = store.snapshot()?.index ?? 0
    const index = node.appliedIndex
    const wanted = node.takeSnapshotWanted() && this.#isWanted(have)
    const isDamaged = this.#damaged > have || this.#unreadable === have
    const due = index > have && (this.#retention.isSnapshotDue(index) || wanted || isDamaged)
    if (!due && this.#damaged < store.firstIndex()) return
    this.#taking = this.#watch(due ? this.#take(index) : this.#compact(), () => (this.#taking = undefined))
  }

  /** Moves older entries from memory to segments, also while a snapshot is being taken. */
  maybeMove(): void {
    const { node } = this.#host
    if (this.#moving || node.hasPendingSnapshot) return
    const to = this.#retention.moveTo(node.appliedIndex)
    if (to !== undefined) this.#moving = this.#watch(this.#move(to), () => (this.#moving = undefined))
  }

  async #move(to: Index): Promise<void> {
    const { appliedIndex: index, conf } = this.#host.node
    await this.#host.flush()
    // Each segment is sent as one message.
    await this.#o.store.segments?.move(to, { index, conf }, this.#options.maxMessageBytes)
  }

  /** Replaces an unreadable segment with a snapshot. Nothing is lost, because its entries are applied. */
  replace({ first, last }: Segment, error: unknown): void {
    if (last <= this.#damaged) return
    this.#damaged = last
    this.#metrics.segmentsDamaged++
    const reason =
      error instanceof StoreError && error.code === 'corrupt' ? 'it is corrupt or missing' : String(error)
    this.#o.log?.warn('replacing an unreadable log segment with a snapshot; check the disk', {
      first,
      last,
      reason,
    })
    this.#host.schedule()
  }

  /** Replaces an unreadable snapshot. A second one means that the disk is failing, so another member must lead. */
  #retake(index: Index, error: StoreError): void {
    const { node } = this.#host
    if (index !== this.#o.store.snapshot()?.index || index === this.#unreadable) return
    if (this.#unreadable >= 0) return this.#host.fatal(error)
    this.#unreadable = index
    this.#o.log?.warn('replacing an unreadable snapshot; check the disk', { index, reason: error.code })
    // The new snapshot needs a higher index, also in an idle cluster.
    if (node.role === 'leader') node.propose(new Uint8Array())
    this.#host.schedule()
  }

  #watch(work: Promise<void>, ended: () => void): Promise<void> {
    return work.then(
      () => {
        ended()
        this.#host.schedule()
      },
      (e: unknown) => {
        ended()
        this.#host.fatal(e)
      },
    )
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
    await this.#compact()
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

  async #compact(): Promise<void> {
    const { store } = this.#o
    const active = [...this.#host.node.status().progress.values()].filter((p) => p.recentActive)
    const followers = active.map((p) => p.match)
    const unneeded = this.#retention.compactTo(this.#transfers.needed(), followers)
    const to = Math.max(unneeded, Math.min(this.#damaged, store.snapshot()?.index ?? 0))
    if (to >= store.firstIndex()) await store.compact(to)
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
    const broken = new AbortController()
    const cut = (why: RaftError) => broken.abort(why)
    const work = this.#store(m, (from) => ofSender(data(from), broken.signal))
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

/** Wraps the sender's errors, so that they are not mistaken for local storage errors. Ends when `broken` aborts. */
async function* ofSender(data: SnapshotSource, broken: AbortSignal): SnapshotSource {
  const pieces = data[Symbol.asyncIterator]()
  // A race with one long-lived promise would hold every chunk in memory until the transfer ends.
  let interrupt: ((reason: unknown) => void) | undefined
  broken.addEventListener('abort', () => interrupt?.(broken.reason))
  try {
    for (;;) {
      broken.throwIfAborted()
      const { promise: interrupted, reject } = Promise.withResolvers<never>()
      interrupt = reject
      const next = await Promise.race([pieces.next(), interrupted])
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
