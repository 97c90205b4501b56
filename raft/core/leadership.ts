import { NONE, type Index, type NodeId } from './types.ts'

/** State that only a leader has. It is discarded when the leader steps down. */
export interface LeaderState {
  /** The target of a leadership transfer. Proposals are rejected during the transfer (thesis 3.10). */
  transferee: NodeId
  /** Ticks since the transfer began. */
  transferElapsed: number
  /** No configuration change may be proposed before this index is applied: at most one is under way. */
  pendingConfIndex: Index
  /** Bytes of proposals appended and not yet applied. An underestimate after an election. */
  uncommittedBytes: number
  /**
   * Whether entries or a commit index are waiting to be sent. They are sent once per Ready, so concurrent proposals
   * share a message.
   */
  unsent: boolean
  readonly reads: ReadQueue
}

export interface ReadRequest {
  readonly id: string
  readonly from: NodeId
  /** The commit index when the request arrived. The reader must have applied it. */
  readonly index: Index
}

/** Read requests waiting for a heartbeat round; confirmed by position, so an old acknowledgement never confirms a new read. */
export interface ReadQueue {
  confirmed: number
  unconfirmed: ReadRequest[]
  readonly acks: Map<NodeId, number>
  /** Requests that came before the first commit of this term (thesis 6.4, step 1). */
  early: { readonly id: string; readonly from: NodeId }[]
}

export function noLeadership(): LeaderState {
  return {
    transferee: NONE,
    transferElapsed: 0,
    pendingConfIndex: 0,
    uncommittedBytes: 0,
    unsent: false,
    reads: { confirmed: 0, unconfirmed: [], acks: new Map(), early: [] },
  }
}
