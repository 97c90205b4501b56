import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import type { Readable } from 'node:stream'
import type { Actor, StoredAuditRecord, Liveness, Usage } from '../../contract/index.ts'
import type { Archive } from '../store/metadata/archive.ts'
import type { AuditPage, AuditRead } from '../store/metadata/audit-read.ts'
import type { Applied, Command, ResultOf } from '../state/commands.ts'
import type { Period } from '../state/quotas/gpu-allocations.ts'
import type { EventRow, GpuAllocation, State } from '../state/state.ts'

/** The interface to the cluster for services, the planner and the node: the log, the state and the other agents. */
export interface Cluster {
  readonly self: { readonly node: string; readonly member: number }
  /** Returns this agent's replica of the state, as a consistent and immutable value. */
  state(): State
  /** Returns the archive of old experiments, consistent with `state()`. */
  archive(): Archive
  /**
   * Proposes a command through the leader and waits until it is applied locally. Throws the ProblemError from `apply`,
   * or `no_leader`, `busy` or `outcome_unknown`.
   */
  propose<C extends Command>(command: C, actor: Actor, options?: { timeoutMs?: number }): Promise<ResultOf<C>>
  /** Resolves when `state()` includes every write acknowledged before the call. Throws ProblemError `no_leader`. */
  barrier(): Promise<void>
  /**
   * Returns the milliseconds since `state()` was last known to be up to date, or null if it has not been since the
   * agent started.
   */
  staleMs(): number | null
  /** Calls the listener synchronously after each applied entry. Returns a function that unsubscribes. */
  onApplied(listener: (applied: Applied) => void): () => void
  status(): ClusterStatus
  onStatus(listener: (status: ClusterStatus) => void): () => void
  events(query: EventQuery): Promise<{ items: EventRow[]; next: string | null }>
  /** Returns the ended GPU attempts on the UTC days of a period, and possibly others, consistent with `state()`. */
  allocations(period: Period): AsyncIterable<GpuAllocation>
  /** Returns a page of the audit log, newest first. */
  audit(read: AuditRead): Promise<AuditPage>
  /** Returns the audit records after `seq`, oldest first, up to the current one. */
  auditAfter(seq: number): AsyncIterable<StoredAuditRecord>
  readonly peers: Peers
}

export interface ClusterStatus {
  /** The leader's node ID, or null if this agent knows no leader. */
  readonly leader: string | null
  readonly isLeader: boolean
  readonly term: number
  readonly commit: number
  readonly applied: number
  readonly voters: readonly number[]
  readonly learners: readonly number[]
  /** The outgoing voters during a joint-consensus change. Empty otherwise. */
  readonly leaving: readonly number[]
}

export interface EventQuery {
  /** Return only this object's events. For an experiment, this includes the events of its tasks. */
  readonly subject?: { readonly kind: EventRow['subject']['kind']; readonly id: string }
  /** Return events after this event ID. */
  readonly after?: string
  readonly limit: number
  readonly order: 'oldest' | 'newest'
}

/** HTTP requests and streams between agents, over mutual TLS. */
export interface Peers {
  /**
   * Sends a request to another agent. The caller must read or destroy the body. Throws ProblemError `node_unreachable`,
   * or the problem that the agent returned.
   */
  request(node: string, request: PeerRequest): Promise<PeerResponse>
  /** Serves a path prefix such as `/blobs/` to other agents. The caller is authenticated by its certificate. */
  serve(prefix: string, handler: PeerHandler): void
  /** Returns each node's liveness from the latest heartbeat response, at most one second old. */
  liveness(): ReadonlyMap<string, NodeLiveness>
  onLiveness(listener: () => void): () => void
}

export interface PeerRequest {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE' | 'HEAD'
  readonly path: string
  readonly headers?: Record<string, string>
  readonly body?: Readable | Buffer | string
  readonly signal?: AbortSignal
  /** Timeout for the response headers, in ms. The default is 5,000. */
  readonly timeoutMs?: number
}

export interface PeerResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: Readable
}

/** Handles a peer request. A thrown ProblemError is returned to the caller, and other errors become `internal`. */
export type PeerHandler = (from: string, request: IncomingMessage, response: ServerResponse) => Promise<void>

export interface NodeLiveness {
  readonly liveness: Liveness
  readonly silent_ms: number | null
  readonly usage: Usage | null
  /** Whether the node responds to this agent. Set only while there is no leader. */
  readonly answers?: boolean
}
