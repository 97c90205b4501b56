import { Batches } from './batches.ts'
import type { Disk, KeyValue, KvOp } from './disk.ts'
import {
  checkIdentity,
  formats,
  load,
  names,
  records,
  writeIdentity,
  type Loaded,
  type StoreIdentity,
} from './disk-load.ts'
import { encodeBase, encodeCheckpoint, encodeHard, encodeSnapshot } from './records.ts'
import { SegmentFiles, deleteSegment, putSegment } from './segments.ts'
import { SnapshotFiles } from './snapshot-files.ts'
import { StorageGuard } from './storage-guard.ts'
import {
  BaseStore,
  REJOIN,
  StoreError,
  foundation,
  type Checkpoint,
  type HeldSnapshot,
  type LogSegments,
  type LogStore,
  type Segment,
  type SnapshotBytes,
  type SnapshotPoint,
  type SnapshotSource,
} from './store.ts'
import { LogTail } from '../core/tail.ts'
import {
  assertInvariant,
  type ConfState,
  type Entry,
  type HardState,
  type Index,
  type SnapshotMeta,
  type Term,
} from '../core/types.ts'

/** Appends wait for a move to segments when they are this many bytes ahead, as on a member that catches up. */
const MAX_AHEAD = 32 << 20

/**
 * A log store on disk. LevelDB does not detect all lost or changed records, so every record has a checksum that
 * `open` verifies, and the hard state names the last entry that must exist. The directory holds the database `log`,
 * `segments/`, `snapshots/`, and `identity.json`, which is outside the database so that the loss of either is detected.
 */
export class DiskStore extends BaseStore implements LogStore {
  readonly #kv: KeyValue
  readonly #guard: StorageGuard
  readonly #files: SnapshotFiles
  readonly #batches: Batches
  readonly #segments: SegmentFiles
  readonly #lost: Segment | undefined
  readonly #raiseFormat: () => Promise<void>
  #checkpoint: Checkpoint | undefined
  /** The end of the queued moves and compactions. Both cut off the start of the tail, so they take turns. */
  #cutting: Promise<unknown> = Promise.resolve()
  #movingTo: Index = Infinity
  #received: SnapshotMeta | undefined

  readonly segments: LogSegments = {
    at: (index) => this.#segments.at(index),
    read: (segment) => this.#segments.read(segment),
    move: (to, checkpoint, maxBytes) => this.#inTurn(() => this.#move(to, checkpoint, maxBytes)),
    memoryBytes: () => this.tail.bytesAfter(0),
    lost: () => this.#lost,
  }

  private constructor(disk: Disk, o: StoreIdentity, kv: KeyValue, state: Loaded, lost?: Segment) {
    super(state.tail, state.hard, state.meta)
    this.#kv = kv
    this.#guard = new StorageGuard(disk.where)
    this.#files = new SnapshotFiles(disk, this.#guard)
    this.#batches = new Batches(state.batches)
    this.#segments = new SegmentFiles(disk, state.segments)
    this.#lost = lost
    this.#raiseFormat = () => writeIdentity(disk, o, formats.segmented)
    this.#checkpoint = state.checkpoint
  }

  /**
   * Creates a new store. Founding members pass the initial configuration, and members that join later pass an empty
   * one.
   */
  static async create(disk: Disk, o: StoreIdentity & { conf: ConfState }): Promise<DiskStore> {
    if (await disk.exists(names.identity))
      throw new StoreError(
        'exists',
        `${disk.where} already holds the data of a member. Open it, or delete it first.`,
      )
    // A creation that was interrupted has no identity yet and never was used.
    const kv = await disk.openDatabase(names.log, { create: true })
    const { hard, snapshot } = foundation(o.conf)
    const base = { index: snapshot?.index ?? 0, term: snapshot?.term ?? 0 }
    const ops = [putHard(hard, base.index, base.term), putBase(base.index, base.term)]
    await kv.batch(snapshot ? [...ops, putSnapshot(snapshot)] : ops, true)
    await kv.close()
    // Write the identity last, because it marks the store as complete.
    await writeIdentity(disk, o, formats.plain)
    return DiskStore.open(disk, o)
  }

  /** Opens an existing store. Throws a StoreError unless it contains exactly the acknowledged data. */
  static async open(disk: Disk, o: StoreIdentity): Promise<DiskStore> {
    await checkIdentity(disk, o)
    const kv = await disk.openDatabase(names.log, { create: false }).catch((cause: unknown) => {
      throw cause instanceof StoreError && cause.code !== 'missing' ? cause : unreadable(disk, cause)
    })
    try {
      const state = await load(disk.where, kv)
      await SnapshotFiles.tidy(disk, state.meta)
      return new DiskStore(disk, o, kv, state, await SegmentFiles.tidy(disk, state.segments))
    } catch (e) {
      await kv.close()
      throw e instanceof StoreError ? e : unreadable(disk, e)
    }
  }

  override initial(): ReturnType<LogStore['initial']> {
    const initial = super.initial()
    return (this.#checkpoint?.index ?? 0) > initial.index ? { ...initial, ...this.#checkpoint } : initial
  }
  override firstIndex(): Index {
    return this.#segments.firstIndex ?? this.tail.firstIndex
  }
  override term(index: Index): Term | undefined {
    return this.tail.term(index) ?? this.#segments.term(index)
  }
  override bytesAfter(index: Index): number {
    return this.#segments.bytesAfter(index) + this.tail.bytesAfter(index)
  }

  async append(entries: readonly Entry[], hard: HardState | undefined, sync: boolean): Promise<void> {
    if (this.tail.bytesAfter(this.#movingTo) > MAX_AHEAD) await this.#cutting
    const last = entries.at(-1) ?? { index: this.tail.lastIndex, term: this.tail.lastTerm }
    const nextHard = hard ?? this.hard
    const ops = this.#batches.place(entries, this.tail)
    ops.push(putHard(nextHard, last.index, last.term))
    await this.#write(ops, sync)
    this.tail.append(entries)
    this.hard = nextHard
  }

  async createSnapshot(at: SnapshotPoint, data: SnapshotSource): Promise<void> {
    if (at.index <= (this.meta?.index ?? 0)) return
    const written = await this.#files.write(at, data)
    if (at.index > (this.meta?.index ?? 0)) await this.#replaceSnapshot({ ...at, ...written }, [])
    else await this.#files.remove(at)
  }

  async receiveSnapshot(meta: SnapshotMeta, data: SnapshotBytes): Promise<void> {
    this.#received = undefined
    await this.#files.receive(meta, data)
    this.#received = meta
  }

  async installSnapshot(meta: SnapshotMeta, hard: HardState | undefined): Promise<void> {
    assertInvariant(
      this.#received?.index === meta.index && this.#received.crc32c === meta.crc32c,
      'a snapshot must be received before it is installed',
    )
    const nextHard = hard ?? this.hard
    await this.#files.accept(meta)
    const dropped = this.#segments.drop(Infinity)
    const ops = [...this.#batches.clear(), ...dropped.map(deleteSegment)]
    await this.#replaceSnapshot(meta, [
      ...ops,
      putBase(meta.index, meta.term),
      putHard(nextHard, meta.index, meta.term),
    ])
    this.#received = undefined
    this.tail = new LogTail(meta.index, meta.term)
    this.hard = nextHard
    await this.#guard.run(() => this.#segments.remove(dropped))
  }

  async #replaceSnapshot(meta: SnapshotMeta, ops: readonly KvOp[]): Promise<void> {
    const old = this.meta
    await this.#write([...ops, putSnapshot(meta)], true)
    this.meta = meta
    if (old && old.bytes > 0) await this.#files.remove(old)
  }

  openSnapshot(): SnapshotSource {
    return this.#files.read(this.#sendable())
  }

  holdSnapshot(): HeldSnapshot {
    return this.#files.hold(this.#sendable())
  }

  #sendable(): SnapshotMeta {
    const { meta } = this
    if (!meta || meta.bytes === 0) throw new StoreError('missing', 'there is no snapshot')
    return meta
  }

  compact(to: Index): Promise<void> {
    return this.#inTurn(() => this.#compact(to))
  }

  async #compact(to: Index): Promise<void> {
    if (to < this.firstIndex()) return
    assertInvariant(to <= (this.meta?.index ?? 0), 'the log may be compacted up to the snapshot only')
    const dropped = this.#segments.drop(to)
    // Losing this write only restores old entries, so it needs a sync only if their files are removed.
    await this.#cutTail(to, dropped.map(deleteSegment), dropped.length > 0)
    if (to >= this.tail.firstIndex) this.tail.compact(to)
    await this.#guard.run(() => this.#segments.remove(dropped))
  }

  async #move(to: Index, checkpoint: Checkpoint, maxBytes: number): Promise<void> {
    if (to < this.tail.firstIndex) return
    assertInvariant(to <= checkpoint.index, 'only applied entries may move to segments')
    this.#movingTo = to
    if (!this.#checkpoint) await this.#guard.run(this.#raiseFormat)
    const written = await this.#guard.run(() => this.#segments.write(this.tail, to, maxBytes))
    await this.#cutTail(to, [...written.map(putSegment), putCheckpoint(checkpoint)], true)
    this.#segments.add(written)
    this.tail.compact(to)
    this.#checkpoint = checkpoint
    this.#movingTo = Infinity
  }

  /**
   * Deletes the entries up to `to` from the database, together with `ops`. They must stay in memory until then: a
   * concurrent append may rewrite a batch that has some of them, and may reach the disk first.
   */
  #cutTail(to: Index, ops: readonly KvOp[], sync: boolean): Promise<void> {
    if (to < this.tail.firstIndex) return this.#write(ops, sync)
    const term = this.tail.term(to)
    assertInvariant(term !== undefined, () => `compaction beyond the log's end: ${to}`)
    return this.#write([putBase(to, term), ...this.#batches.compact(to), ...ops], sync)
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#cutting.then(work)
    this.#cutting = Promise.allSettled([done])
    return done
  }

  async close(): Promise<void> {
    this.#guard.close()
    await this.#kv.close()
  }

  #write(ops: readonly KvOp[], sync: boolean): Promise<void> {
    return this.#guard.run(() => this.#kv.batch(ops, sync))
  }
}

function putHard(hard: HardState, lastIndex: Index, lastTerm: Term): KvOp {
  return { type: 'put', key: records.hard, value: encodeHard({ ...hard, lastIndex, lastTerm }) }
}

function putBase(index: Index, term: Term): KvOp {
  return { type: 'put', key: records.base, value: encodeBase({ index, term }) }
}

function putCheckpoint(checkpoint: Checkpoint): KvOp {
  return { type: 'put', key: records.checkpoint, value: encodeCheckpoint(checkpoint) }
}

function putSnapshot(meta: SnapshotMeta): KvOp {
  return { type: 'put', key: records.snapshot, value: encodeSnapshot(meta) }
}

function unreadable(disk: Disk, cause: unknown): StoreError {
  const what = cause instanceof Error ? cause.message : String(cause)
  return new StoreError('corrupt', `${disk.where} cannot be opened: ${what}. ${REJOIN}`, { cause })
}
