import type { LogTail } from '../core/tail.ts'
import {
  EMPTY_CONF,
  type ConfState,
  type Entry,
  type HardState,
  type Index,
  type LogView,
  type SnapshotMeta,
  type Term,
} from '../core/types.ts'

/** The reason why a store is unavailable or cannot be trusted. */
export type StoreErrorCode = 'corrupt' | 'foreign' | 'missing' | 'exists' | 'locked' | 'io' | 'closed'

/** A fatal storage error. Afterwards, do not trust the store or retry any write. */
export class StoreError extends Error {
  readonly code: StoreErrorCode
  constructor(code: StoreErrorCode, message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'StoreError'
    this.code = code
  }
}

/** The advice included in errors about corrupt data. */
export const REJOIN =
  'Do not repair it: remove this member, delete its data and let it join again under a new id; the others have everything.'

/** The data of a snapshot, in chunks. */
export type SnapshotSource = AsyncIterable<Uint8Array>
/** Returns the data of a snapshot starting at an offset, so that an interrupted transfer can resume. */
export type SnapshotBytes = (from: number) => SnapshotSource
/** The log position and configuration that a snapshot represents. */
export type SnapshotPoint = Pick<SnapshotMeta, 'index' | 'term' | 'conf'>

/** A snapshot that stays readable until it is released. */
export interface HeldSnapshot {
  readonly meta: SnapshotMeta
  /** Reads the data. A read that is in progress continues to its end after a release. */
  readonly read: SnapshotBytes
  /** Releases the snapshot. It is safe to call this more than once. */
  release(): Promise<void>
}

/** A file with the entries first … last, which are applied and have the same term. */
export interface Segment {
  readonly first: Index
  readonly last: Index
  readonly term: Term
  /** The term of the entry before `first`. */
  readonly prevTerm: Term
  /** The size in bytes of the earlier segments, including compacted ones. */
  readonly offset: number
  readonly bytes: number
}

/** An applied index and its configuration. A start reads no earlier entry, unless the state machine has lost it. */
export type Checkpoint = Pick<SnapshotMeta, 'index' | 'conf'>

/** The older part of a log, which is not in memory. The store's `entries` cannot return it. */
export interface LogSegments {
  /** Returns the segment that holds an entry, or undefined if the entry is in memory or not in the log. */
  at(index: Index): Segment | undefined
  /** Reads and verifies a segment. Rejects with a StoreError, after which the store is still usable. */
  read(segment: Segment): Promise<readonly Entry[]>
  /**
   * Moves the entries up to `to` into segments of up to `maxBytes`, and stores the checkpoint for `initial`. It may
   * overlap appends and compaction, but not `installSnapshot`.
   */
  move(to: Index, checkpoint: Checkpoint, maxBytes: number): Promise<void>
  /** Returns the size in bytes of the entries in memory. */
  memoryBytes(): number
  /** Returns the newest segment whose file was missing when the store was opened. */
  lost(): Segment | undefined
}

/**
 * The durable log, hard state and newest snapshot of one member. Writes do not overlap, except writes of snapshot
 * data.
 */
export interface LogStore extends LogView {
  /** Absent if the store always holds its whole log in memory. */
  readonly segments?: LogSegments
  /**
   * Writes the entries and `hard` atomically, replacing all entries from the first new index. With `sync`, the write
   * is durable when the promise resolves. The view shows the entries only after that promise resolves.
   */
  append(entries: readonly Entry[], hard: HardState | undefined, sync: boolean): Promise<void>
  /** Stores a snapshot of the local state. It is ignored if a newer snapshot was installed in the meantime. */
  createSnapshot(at: SnapshotPoint, data: SnapshotSource): Promise<void>
  /**
   * Stores and verifies the data of a snapshot. Nothing else changes until `installSnapshot`. If `data` fails, the
   * received part is retained, and the next call for the same snapshot requests only the rest.
   */
  receiveSnapshot(meta: SnapshotMeta, data: SnapshotBytes): Promise<void>
  /** Replaces the whole log with a received snapshot, in one durable write. */
  installSnapshot(meta: SnapshotMeta, hard: HardState | undefined): Promise<void>
  /** Reads the data of the snapshot that `snapshot()` returns. The stream fails at its end if the data is corrupt. */
  openSnapshot(): SnapshotSource
  /** Keeps the current snapshot readable until it is released, even if newer snapshots are taken. */
  holdSnapshot(): HeldSnapshot
  /** Forgets entries up to `to`, which must be covered by the snapshot. Only whole segments are removed. */
  compact(to: Index): Promise<void>
  /** Bytes of entries after `index`, rounded up to whole segments. */
  bytesAfter(index: Index): number
  close(): Promise<void>
}

/**
 * Returns the initial state of a founding member: a snapshot of an empty state. Members that join later learn the
 * founders from a snapshot.
 */
export function foundation(conf: ConfState): { hard: HardState; snapshot: SnapshotMeta | undefined } {
  if (conf.voters.length === 0) return { hard: { term: 0, vote: 0, commit: 0 }, snapshot: undefined }
  return {
    hard: { term: 1, vote: 0, commit: 1 },
    snapshot: { index: 1, term: 1, conf, bytes: 0, crc32c: 0 },
  }
}

/** The base of both store implementations. It answers queries about the log from memory. */
export abstract class BaseStore implements LogView {
  protected tail: LogTail
  protected hard: HardState
  protected meta: SnapshotMeta | undefined

  constructor(tail: LogTail, hard: HardState, meta: SnapshotMeta | undefined) {
    this.tail = tail
    this.hard = hard
    this.meta = meta
  }

  initial(): { hard: HardState; conf: ConfState; index: Index } {
    return { hard: this.hard, conf: this.meta?.conf ?? EMPTY_CONF, index: this.meta?.index ?? 0 }
  }
  firstIndex(): Index {
    return this.tail.firstIndex
  }
  lastIndex(): Index {
    return this.tail.lastIndex
  }
  term(index: Index): Term | undefined {
    return this.tail.term(index)
  }
  entries(lo: Index, hi: Index, maxBytes: number): readonly Entry[] {
    return this.tail.slice(lo, hi, maxBytes)
  }
  snapshot(): SnapshotMeta | undefined {
    return this.meta
  }
  bytesAfter(index: Index): number {
    return this.tail.bytesAfter(index)
  }
}
