import { Raft, type RoleHandlers, type TraceEvent } from './core.ts'
import * as election from './election.ts'
import { followerStep } from './follower.ts'
import * as leader from './leader.ts'
import type { Proposed } from './leader.ts'
import type { Progress, ProgressState } from './progress.ts'
import { requestRead } from './read-index.ts'
import { leaderFlush, reportSnapshot, reportUnreachable } from './replication.ts'
import {
  NONE,
  assertInvariant,
  type ConfChange,
  type ConfState,
  type Entry,
  type HardState,
  type Index,
  type LogView,
  type Message,
  type NodeId,
  type RaftConfig,
  type Role,
  type SnapshotMeta,
  type Term,
} from './types.ts'

/** Work for the caller, to be done in the order of the fields. See "Process a Ready" in README.md. */
export interface Ready {
  readonly soft?: { readonly leader: NodeId; readonly role: Role }
  /** Messages that can be sent immediately. */
  readonly messages: readonly Message[]
  /** A snapshot to store before `entries`. Then replace the state machine's state with it. */
  readonly snapshot?: SnapshotMeta
  readonly entries: readonly Entry[]
  readonly hard?: HardState
  /**
   * Whether the write must be synced. If false, only the commit index changed, and the hard state can be written
   * lazily.
   */
  readonly mustSync: boolean
  /** Messages that can be sent only after the entries, hard state and snapshot are durable. */
  readonly afterSync: readonly Message[]
  /** Entries to apply in order. Call `applied` afterwards. */
  readonly committed: readonly Entry[]
  /** Reads that may be served as soon as `index` is applied. */
  readonly reads: readonly { readonly id: string; readonly index: Index }[]
  /** Whether the caller must call `persisted` for this Ready. */
  readonly persist: boolean
}

/** The leader's view of another member's progress. */
export interface PeerStatus {
  readonly match: Index
  readonly next: Index
  readonly state: ProgressState
  /**
   * Whether the member responded recently. This also covers the interval before the last quorum check, which resets
   * activity.
   */
  readonly recentActive: boolean
  readonly isLearner: boolean
  /** Whether sending is paused, because a probe or snapshot is outstanding or the window is full. */
  readonly paused: boolean
  /** The number of appends in flight, in the state `replicate`. */
  readonly inflight: number
  /** The index of the snapshot in flight, in the state `snapshot`. Otherwise 0. */
  readonly pendingSnapshot: Index
}

/** The status of a member. On a leader, it includes the progress of the other members. */
export interface Status {
  readonly id: NodeId
  readonly role: Role
  /** The leader's ID, or 0 if it is unknown. */
  readonly leader: NodeId
  readonly term: Term
  readonly commit: Index
  readonly applied: Index
  readonly firstIndex: Index
  readonly lastIndex: Index
  readonly conf: ConfState
  /** The progress of every other member. It is empty except on the leader. */
  readonly progress: ReadonlyMap<NodeId, PeerStatus>
}

const roles: RoleHandlers = { ...leader, ...election, leaderFlush, followerStep }

/**
 * One member of a cluster. It is pure, synchronous and deterministic. The caller delivers messages and ticks,
 * processes each Ready, and reports back. At most one Ready with data to persist can be outstanding. In the meantime,
 * `ready(false)` returns only work that needs no disk, so heartbeats are never delayed.
 */
export class RaftNode {
  readonly #raft: Raft
  #soft: { leader: NodeId; role: Role }
  #hard: HardState
  #persisting: { readonly lastIndex: Index; readonly lastTerm: Term } | undefined

  constructor(config: RaftConfig, log: LogView, rng: () => number, trace?: (e: TraceEvent) => void) {
    this.#raft = new Raft(config, log, rng, roles, trace)
    this.#soft = { leader: NONE, role: 'follower' }
    this.#hard = log.initial().hard
  }

  get id(): NodeId {
    return this.#raft.id
  }
  get role(): Role {
    return this.#raft.role
  }
  get leader(): NodeId {
    return this.#raft.leader
  }
  get term(): Term {
    return this.#raft.term
  }
  /** The member that this one voted for in the current term, or 0. */
  get vote(): NodeId {
    return this.#raft.vote
  }
  get conf(): ConfState {
    return this.#raft.conf
  }
  get appliedIndex(): Index {
    return this.#raft.log.applied
  }
  get commitIndex(): Index {
    return this.#raft.log.committed
  }
  /** A snapshot was accepted and is not installed yet. */
  get hasPendingSnapshot(): boolean {
    return this.#raft.log.hasPendingSnapshot
  }
  /** The target of a leadership transfer, or 0. Proposals are dropped during a transfer. */
  get transferring(): NodeId {
    return this.#raft.leading.transferee
  }

  /** Ticks since the last sign of a leader, since the campaign began, or, on a leader, since the last quorum check. */
  get electionElapsed(): number {
    return this.#raft.electionElapsed
  }
  /**
   * The number of upcoming ticks that have no effect. A driver can sleep through them, and deliver them before the
   * next input.
   */
  get quietTicks(): number {
    return this.#raft.quietTicks
  }
  /**
   * The election timeout in ticks, for tests. Each role change draws a new one from [electionTicks, 2·electionTicks).
   */
  get electionTimeout(): number {
    return this.#raft.electionTimeout
  }
  set electionTimeout(ticks: number) {
    this.#raft.electionTimeout = ticks
  }

  /**
   * Returns the entries in [from, to), whether or not they are stored yet. By default, it returns all uncompacted
   * entries.
   */
  entries(from = this.#raft.log.firstIndex, to = this.#raft.log.lastIndex + 1): readonly Entry[] {
    return from < to ? this.#raft.log.slice(from, to, Infinity) : []
  }

  tick(): void {
    this.#raft.tick()
  }

  /**
   * Delivers a message. Responses from non-members are ignored, so that a removed member's late response does not
   * count.
   */
  step(m: Message): void {
    if (m.to !== this.id || m.from === this.id) return
    this.#raft.step(m)
  }

  campaign(): void {
    election.campaign(this.#raft, 'preVote')
  }

  /**
   * Appends a command on the leader. Returns 'dropped' on other members and during a transfer, and 'busy' if too much
   * is uncommitted.
   */
  propose(data: Uint8Array): Proposed | 'dropped' | 'busy' {
    return leader.propose(this.#raft, data)
  }

  /** Proposes a configuration change. Throws RaftError `not_leader`, `conf_pending` or `conf_invalid`. */
  proposeConf(change: ConfChange): Proposed {
    return leader.proposeConf(this.#raft, change)
  }

  /**
   * Applies a configuration change. Call it for every committed config entry in order, including entries replayed
   * after a restart. If a newer snapshot has arrived meanwhile, its configuration stays in effect and is returned.
   */
  applyConf(change: ConfChange): ConfState {
    return this.#raft.applyConf(change)
  }

  /**
   * Requests a read index, which arrives in a later Ready unless the request is lost. Never reuse an ID. Returns
   * false if there is no leader.
   */
  readIndex(id: string): boolean {
    const r = this.#raft
    if (r.role === 'leader') requestRead(r, id, r.id)
    else if (r.leader === NONE) return false
    else r.send({ type: 'readIndex', to: r.leader, term: 0, id })
    return true
  }

  transferTo(id: NodeId): void {
    leader.transferLeadership(this.#raft, id)
  }

  /** Reports that the leader is gone, so that this member grants votes without waiting for the timeout. */
  forgetLeader(): void {
    if (this.#raft.role === 'follower') this.#raft.leader = NONE
  }

  reportUnreachable(id: NodeId): void {
    reportUnreachable(this.#raft, id)
  }

  /** Reports whether a snapshot was delivered. Replication to that member is paused until this call. */
  reportSnapshot(id: NodeId, ok: boolean): void {
    reportSnapshot(this.#raft, id, ok)
  }

  /** Returns true, once, when a member needs a snapshot that storage does not have. */
  takeSnapshotWanted(): boolean {
    const wanted = this.#raft.snapshotWanted
    this.#raft.snapshotWanted = false
    return wanted
  }

  hasReady(persist = true): boolean {
    const r = this.#raft
    r.flush()
    if (r.messages.length > 0 || r.reads.length > 0 || r.log.hasNextCommitted || this.#softChanged())
      return true
    return persist && (r.afterSync.length > 0 || r.log.hasNextUnstable || this.#hardChanged())
  }

  ready(persist = true): Ready {
    const r = this.#raft
    r.flush()
    const soft = this.#softChanged() ? { leader: r.leader, role: r.role } : undefined
    const committed = r.log.nextCommitted()
    const ready = {
      ...(soft && { soft }),
      messages: r.messages,
      reads: r.reads,
      committed,
      ...(persist ? this.#persistPart() : { entries: [], mustSync: false, afterSync: [], persist: false }),
    }
    if (soft) this.#soft = soft
    r.messages = []
    r.reads = []
    r.log.acceptApplying(committed)
    return ready
  }

  #persistPart(): Pick<Ready, 'snapshot' | 'entries' | 'hard' | 'mustSync' | 'afterSync' | 'persist'> {
    assertInvariant(!this.#persisting, 'two Readies to persist at a time')
    const r = this.#raft
    const { entries, snapshot } = r.log.nextUnstable()
    const hard = this.#hardChanged() ? { term: r.term, vote: r.vote, commit: r.log.committed } : undefined
    const mustSync =
      entries.length > 0 ||
      snapshot !== undefined ||
      (hard !== undefined && (hard.term !== this.#hard.term || hard.vote !== this.#hard.vote))
    const afterSync = r.afterSync
    const persist = entries.length > 0 || snapshot !== undefined || hard !== undefined || afterSync.length > 0
    if (persist) this.#persisting = { lastIndex: r.log.lastIndex, lastTerm: r.log.lastTerm }
    if (hard) this.#hard = hard
    r.afterSync = []
    r.log.acceptUnstable()
    return { ...(snapshot && { snapshot }), entries, ...(hard && { hard }), mustSync, afterSync, persist }
  }

  /**
   * Reports that the entries, hard state and snapshot of a Ready are durable, and that the state machine has loaded
   * the snapshot.
   */
  persisted(ready: Ready): void {
    const r = this.#raft
    const was = this.#persisting
    if (!was) return
    this.#persisting = undefined
    // Deliver this member's own votes and acknowledgements. They read entry terms, so this must precede stableTo.
    for (const m of ready.afterSync) if (m.to === this.id) r.step(m)
    if (ready.snapshot) {
      r.log.stableSnapshot(ready.snapshot.index)
      r.appliedTo(Math.max(ready.snapshot.index, r.log.applied))
    }
    r.log.stableTo(was.lastIndex, was.lastTerm)
  }

  /** Reports that all committed entries up to this index are applied. */
  applied(upTo: Index): void {
    this.#raft.appliedTo(upTo)
  }

  status(): Status {
    const r = this.#raft
    const progress = new Map<NodeId, PeerStatus>()
    if (r.role === 'leader') {
      for (const [id, pr] of r.progress) if (id !== r.id) progress.set(id, peerStatus(pr))
    }
    const { committed, applied, firstIndex, lastIndex } = r.log
    return {
      id: r.id,
      role: r.role,
      leader: r.leader,
      term: r.term,
      commit: committed,
      applied,
      firstIndex,
      lastIndex,
      conf: r.conf,
      progress,
    }
  }

  #softChanged(): boolean {
    return this.#soft.leader !== this.#raft.leader || this.#soft.role !== this.#raft.role
  }

  #hardChanged(): boolean {
    const { term, vote, log } = this.#raft
    const h = this.#hard
    return h.term !== term || h.vote !== vote || h.commit !== log.committed
  }
}

function peerStatus(pr: Progress): PeerStatus {
  const { match, next, state, isLearner, blocked, inflights, pendingSnapshot } = pr
  return {
    match,
    next,
    state,
    recentActive: pr.recentActive || pr.activeBefore,
    isLearner,
    paused: blocked,
    inflight: inflights.count,
    pendingSnapshot,
  }
}
