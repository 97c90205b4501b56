/** A member ID is a positive integer and is never reused. A member that lost its data must rejoin with a new ID. */
export type NodeId = number
/** An election term. Each term has at most one leader. */
export type Term = number
/** A position in the log, starting at 1. Index 0 is before the first entry. */
export type Index = number

/** The ID that stands for no member, as in no leader or no vote. */
export const NONE: NodeId = 0

/** The current role of a member. A learner is a follower. */
export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader'
/** Commands are `normal`; a `config` entry holds an encoded ConfChange. */
export type EntryKind = 'normal' | 'config'

/** A log entry. Its index and term identify it. */
export interface Entry {
  readonly term: Term
  readonly index: Index
  readonly kind: EntryKind
  /** Empty for the entry a new leader appends and for leaving a joint configuration. */
  readonly data: Uint8Array
}

/**
 * The durable state of a member. Store it as one record: a crash between writing the term and the vote could allow
 * two votes in one term.
 */
export interface HardState {
  readonly term: Term
  readonly vote: NodeId
  readonly commit: Index
}

/** The members of the cluster. All lists are sorted. `votersOutgoing` is non-empty only in a joint configuration. */
export interface ConfState {
  readonly voters: readonly NodeId[]
  readonly votersOutgoing: readonly NodeId[]
  readonly learners: readonly NodeId[]
  /** Voters of the outgoing half that become learners when the joint configuration is left. */
  readonly learnersNext: readonly NodeId[]
  readonly autoLeave: boolean
}

/** The empty configuration. A member that joins an existing cluster starts with it. */
export const EMPTY_CONF: ConfState = {
  voters: [],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
}

/** A change to one member. `voter` adds or promotes it, and `learner` adds or demotes it. */
export interface ConfChangeItem {
  readonly type: 'voter' | 'learner' | 'remove'
  readonly id: NodeId
}

/**
 * A membership change. One item is a simple change. Several items use joint consensus, which is left automatically.
 * An empty list leaves a joint configuration.
 */
export interface ConfChange {
  readonly changes: readonly ConfChangeItem[]
}

/** The metadata of a snapshot: its position in the log, its configuration, and the size and checksum of its data. */
export interface SnapshotMeta {
  readonly index: Index
  readonly term: Term
  readonly conf: ConfState
  readonly bytes: number
  readonly crc32c: number
}

interface Addressed {
  readonly from: NodeId
  readonly to: NodeId
  /** 0 on messages that carry no claim about a term (forwarded requests). */
  readonly term: Term
}

/**
 * A committed entry, included in vote messages. Configurations take effect when applied, so after a leader is lost,
 * members with the old configuration may need the vote of a member that, under the new one, neither campaigns nor
 * grants it. The commit index lets them apply the new configuration.
 */
interface CommitHint {
  readonly commit: Index
  readonly commitTerm: Term
}

/** Requests a vote or a pre-vote. */
export interface VoteMessage extends Addressed, CommitHint {
  readonly type: 'vote' | 'preVote'
  readonly lastIndex: Index
  readonly lastTerm: Term
  /** Whether the leader requested this election (thesis 3.10). If so, members vote even though a leader is alive. */
  readonly transfer: boolean
}
/** Grants or rejects a vote or a pre-vote. */
export interface VoteReply extends Addressed, CommitHint {
  readonly type: 'voteReply' | 'preVoteReply'
  readonly granted: boolean
}
/** Carries the entries after `prevIndex`. Without entries, it only announces the commit index. */
export interface AppendMessage extends Addressed {
  readonly type: 'append'
  readonly prevIndex: Index
  readonly prevTerm: Term
  readonly commit: Index
  readonly entries: readonly Entry[]
}
/** Accepts or rejects an append or a snapshot. */
export interface AppendReply extends Addressed {
  readonly type: 'appendReply'
  /** If accepted, the last index known to match. If rejected, the `prevIndex` that did not match. */
  readonly index: Index
  readonly rejected: boolean
  /** With a rejection: the largest (index, term) at which the logs may still agree. */
  readonly hintIndex: Index
  readonly hintTerm: Term
}
/** Tells a follower that the leader is alive. */
export interface HeartbeatMessage extends Addressed {
  readonly type: 'heartbeat'
  readonly commit: Index
  /** The position in the leader's read queue that a response confirms, or 0. */
  readonly read: number
}
/** Responds to a heartbeat. */
export interface HeartbeatReply extends Addressed {
  readonly type: 'heartbeatReply'
  readonly read: number
}
/** Offers a snapshot to a follower that needs compacted entries. The snapshot's data is sent separately. */
export interface SnapshotMessage extends Addressed {
  readonly type: 'snapshot'
  readonly meta: SnapshotMeta
}
/** Tells the receiver to start an election immediately, to complete a leadership transfer. */
export interface TimeoutNowMessage extends Addressed {
  readonly type: 'timeoutNow'
}
/** Asks the leader which index a follower must apply before it serves a read. */
export interface ReadIndexMessage extends Addressed {
  readonly type: 'readIndex'
  readonly id: string
}
/** Returns the read index, after a quorum has confirmed the leader. */
export interface ReadIndexReply extends Addressed {
  readonly type: 'readIndexReply'
  readonly id: string
  readonly index: Index
}
/**
 * Forwards commands from a follower to the leader of `term`. Only drivers handle this message. The leader appends at
 * most one copy of it, so that its response is true for every copy.
 */
export interface ProposeMessage extends Addressed {
  readonly type: 'propose'
  /** Identifies the sending process, because message numbers start again after a restart. */
  readonly origin: number
  /** The number of this message. Numbers start at 1 and are never reused by a process. */
  readonly number: number
  readonly commands: readonly Uint8Array[]
}
/**
 * Lists the commands of forwarded message `number` that the receiver did not append this time. Only drivers handle
 * this message.
 */
export interface ProposeRefused extends Addressed {
  readonly type: 'proposeRefused'
  readonly number: number
  readonly commands: readonly Uint8Array[]
  /** Whether it is certain that no copy of the message has appended these commands, or ever will. */
  readonly certain: boolean
  readonly busy: boolean
}

/** Any message between members. */
export type Message =
  | VoteMessage
  | VoteReply
  | AppendMessage
  | AppendReply
  | HeartbeatMessage
  | HeartbeatReply
  | SnapshotMessage
  | TimeoutNowMessage
  | ReadIndexMessage
  | ReadIndexReply
  | ProposeMessage
  | ProposeRefused

/** The synchronous, read-only view of durable storage that the core uses. */
export interface LogView {
  /** Returns the stored hard state, and the configuration as of `index`. Later changes are in the entries. */
  initial(): { readonly hard: HardState; readonly conf: ConfState; readonly index: Index }
  firstIndex(): Index
  lastIndex(): Index
  /** Returns the term of an entry. It is defined from firstIndex-1 to lastIndex. */
  term(index: Index): Term | undefined
  /** Returns the entries in [lo, hi) that fit into `maxBytes`, and always at least one. */
  entries(lo: Index, hi: Index, maxBytes: number): readonly Entry[]
  /** The newest stored snapshot that can be sent; never older than firstIndex-1. */
  snapshot(): SnapshotMeta | undefined
}

/** The settings of a core. Times are in ticks. */
export interface RaftConfig {
  readonly id: NodeId
  /** A follower starts an election after [electionTicks, 2·electionTicks) ticks without a leader. */
  readonly electionTicks: number
  readonly heartbeatTicks: number
  readonly maxMessageBytes: number
  readonly maxInflightMessages: number
  readonly maxInflightBytes: number
  readonly maxUncommittedBytes: number
  /** The maximum size, in bytes, of committed entries that are handed out but not yet reported as applied. */
  readonly maxApplyingBytes: number
  /** The last index that the state machine has already applied. */
  readonly applied: Index
}

/** Default settings, which suit a LAN with ticks of 100 ms. */
export const defaultRaftConfig: Omit<RaftConfig, 'id' | 'applied'> = {
  electionTicks: 10,
  heartbeatTicks: 1,
  maxMessageBytes: 1 << 20,
  maxInflightMessages: 64,
  maxInflightBytes: 8 << 20,
  maxUncommittedBytes: 64 << 20,
  maxApplyingBytes: 1 << 20,
}

/** Throws InvariantError for a configuration that cannot work. */
export function validateConfig(c: RaftConfig): void {
  assertInvariant(Number.isSafeInteger(c.id) && c.id > 0, 'id must be a positive integer')
  assertInvariant(c.heartbeatTicks >= 1, 'heartbeatTicks must be at least 1')
  assertInvariant(c.electionTicks > c.heartbeatTicks, 'electionTicks must be greater than heartbeatTicks')
  assertInvariant(c.maxInflightMessages >= 1, 'maxInflightMessages must be at least 1')
  assertInvariant(c.maxInflightBytes >= c.maxMessageBytes, 'maxInflightBytes must hold one message')
  assertInvariant(c.maxApplyingBytes >= 1, 'maxApplyingBytes must be at least 1')
}

/** The reason why a request was rejected, or why its outcome is unknown. */
export type RaftErrorCode =
  | 'no_leader'
  | 'not_leader'
  | 'timeout'
  | 'busy'
  | 'stopped'
  | 'too_large'
  | 'dropped'
  | 'not_ready'
  | 'conf_pending'
  | 'conf_invalid'
  | 'codec'

/** The error for every failure except broken invariants (InvariantError) and storage failures (StoreError). */
export class RaftError extends Error {
  readonly code: RaftErrorCode
  constructor(code: RaftErrorCode, message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'RaftError'
    this.code = code
  }
}

/** The error for an impossible state. The member stops, because continuing could lose acknowledged data. */
export class InvariantError extends Error {
  readonly code = 'invariant'
  constructor(message: string) {
    super(message)
    this.name = 'InvariantError'
  }
}

/**
 * Throws InvariantError if the condition is false. The check is always enabled, because replicas could otherwise
 * diverge unnoticed.
 */
export function assertInvariant(condition: boolean, message: string | (() => string)): asserts condition {
  if (!condition) throw new InvariantError(typeof message === 'string' ? message : message())
}

/** Returns the size of an entry in bytes, including a fixed allowance for its header. */
export function entryBytes(e: Entry): number {
  return e.data.length + 16
}

/** Returns the longest prefix that fits into `maxBytes`. The first entry is always included. */
export function limitBytes(entries: readonly Entry[], maxBytes: number): readonly Entry[] {
  let size = 0
  for (let i = 0; i < entries.length; i++) {
    size += entryBytes(entries[i] as Entry)
    if (size > maxBytes && i > 0) return entries.slice(0, i)
  }
  return entries
}
