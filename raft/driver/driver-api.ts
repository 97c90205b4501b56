import type { TraceEvent } from '../core/core.ts'
import type { Env } from './env.ts'
import type { SessionRow } from './sessions.ts'
import type { LogStore, SnapshotBytes } from '../storage/store.ts'
import type { Index, Message, NodeId, SnapshotMessage, Term } from '../core/types.ts'

/** A committed command and its position in the log. */
export interface Applied {
  readonly index: Index
  readonly term: Term
  readonly data: Uint8Array
}

/** The replicated application. `apply` holds all of its logic, and the other methods make the effects durable. */
export interface StateMachine {
  /** The durable applied index when the driver opens. The driver replays the committed entries after it. */
  readonly applied: Index
  /** Returns the session rows written by earlier flushes. The driver calls this once, when it opens. */
  sessions(): Promise<readonly SessionRow[]>
  /**
   * Applies a command and returns its result. It must be deterministic, and must not throw for an invalid command: an
   * exception stops the member.
   */
  apply(entry: Applied): Uint8Array
  /**
   * Writes the effects of every apply() since the last flush, the applied index and the session rows in one atomic
   * batch. With `sync`, this batch and all earlier ones must survive a power failure once the promise resolves,
   * because the log is compacted next.
   */
  flush(applied: Index, rows: readonly SessionRow[], sync: boolean): Promise<void>
  /**
   * Returns a consistent snapshot of the state at the last applied index. Its data is read later, while apply()
   * continues.
   */
  snapshot(): { readonly index: Index; readonly data: AsyncIterable<Uint8Array> }
  /**
   * Replaces the whole state and the session rows, and sets the applied index. The result must be durable when the
   * promise resolves. It can be called again after a crash.
   */
  restore(index: Index, rows: readonly SessionRow[], data: AsyncIterable<Uint8Array>): Promise<void>
}

/** Delivers messages to members. It may lose, delay, duplicate and reorder them, but must not alter them. */
export interface Transport {
  /** Sends messages on a best-effort basis. It must not throw or block. */
  send(messages: readonly Message[]): void
  onMessage(f: (m: Message) => void): void
  /**
   * Sends a snapshot on a separate stream, so that it never delays heartbeats. Resolves when the receiver has stored
   * it, and rejects otherwise. The promise must settle, even if the receiver stalls, because that member gets nothing
   * else until then.
   */
  sendSnapshot(m: SnapshotMessage, data: SnapshotBytes): Promise<void>
  /** Registers the handler for incoming snapshots. The handler requests the data from the offset that it needs. */
  onSnapshot(f: (m: SnapshotMessage, data: SnapshotBytes) => Promise<void>): void
}

/** Receives the driver's log messages. */
export interface Logger {
  info(message: string, fields?: Record<string, unknown>): void
  warn(message: string, fields?: Record<string, unknown>): void
}

/** The timeouts and size limits of a driver. */
export interface DriverOptions {
  /** The length of a tick. It is shorter than the heartbeat interval, so that election timeouts can differ. */
  readonly tickMs: number
  readonly heartbeatMs: number
  /** A follower starts an election after one to two times this period without a leader. */
  readonly electionMs: number
  /**
   * A snapshot is taken after this many entries or `snapshotBytes` of log, plus up to 50% so that members take turns.
   * For a state over 1 MiB, the log must also reach about twice the size of the last snapshot. Without segments,
   * four times `snapshotBytes` is always enough.
   */
  readonly snapshotEntries: number
  readonly snapshotBytes: number
  /** The approximate limit of a log with segments. Up to half of it is from before the last snapshot. */
  readonly maxLogBytes: number
  /** The rate limit for each snapshot transfer, or Infinity for no limit. */
  readonly snapshotBytesPerSecond: number
  /** The number of entries retained before a snapshot, so that a member needs no snapshot after a short absence. */
  readonly trailingEntries: number
  readonly maxMessageBytes: number
  readonly maxUncommittedBytes: number
  readonly maxCommandBytes: number
  /** The maximum number of entries by which a learner can lag and still be promoted. */
  readonly promoteLag: number
  readonly timeoutMs: number
}

/** Default options, which suit a few members on one LAN. */
export const defaultDriverOptions: DriverOptions = {
  tickMs: 50,
  heartbeatMs: 100,
  electionMs: 600,
  snapshotEntries: 10_000,
  snapshotBytes: 16 << 20,
  maxLogBytes: 4 * 2 ** 30,
  snapshotBytesPerSecond: Infinity,
  trailingEntries: 5_000,
  maxMessageBytes: 1 << 20,
  maxUncommittedBytes: 64 << 20,
  maxCommandBytes: 4 << 20,
  promoteLag: 1_000,
  timeoutMs: 10_000,
}

/** The arguments of `RaftDriver.open`. */
export interface OpenOptions {
  readonly id: NodeId
  readonly store: LogStore
  readonly transport: Transport
  readonly stateMachine: StateMachine
  readonly options?: Partial<DriverOptions>
  readonly env?: Env
  /** Called once, after a fatal error has stopped the member. Reopen the member only when the cause is understood. */
  readonly onFatal: (e: Error) => void
  readonly log?: Logger
  /**
   * Receives every change of role, commit index or membership, and every message to the core. It is meant for tests.
   */
  readonly trace?: (e: TraceEvent) => void
}
