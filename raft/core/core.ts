import { applyConfChange, isVoter, members } from './confchange.ts'
import { decodeConfChange } from './codec.ts'
import { noLeadership, type LeaderState } from './leadership.ts'
import { RaftLog } from './log.ts'
import { Inflights, Progress } from './progress.ts'
import {
  NONE,
  RaftError,
  assertInvariant,
  validateConfig,
  type ConfChange,
  type ConfState,
  type Entry,
  type Index,
  type LogView,
  type Message,
  type NodeId,
  type RaftConfig,
  type Role,
  type Term,
  type VoteMessage,
} from './types.ts'

/** An event that the core passes to its `trace` function. */
export type TraceEvent =
  | { readonly event: 'role'; readonly id: NodeId; readonly role: Role; readonly term: Term }
  | { readonly event: 'commit'; readonly id: NodeId; readonly term: Term; readonly commit: Index }
  | { readonly event: 'conf'; readonly id: NodeId; readonly term: Term; readonly conf: ConfState }
  | { readonly event: 'receive'; readonly id: NodeId; readonly term: Term; readonly message: Message }

const MAX_PATIENCE = 8
/** `patience` is halved after this many election timeouts with a leader. It is long, because slow periods tend to recur. */
const CALM = 500

/** The kind of campaign: a pre-vote, a vote after a successful pre-vote, or a leadership transfer (thesis 3.10). */
export type Campaign = 'preVote' | 'vote' | 'transfer'

/** The behavior of each role, including voting. The core uses the roles only through this interface. */
export interface RoleHandlers {
  leaderElected(r: Raft): void
  leaderFlush(r: Raft): void
  leaderTick(r: Raft): void
  leaderStep(r: Raft, m: Message): void
  leaderConfChanged(r: Raft): void
  leaderApplied(r: Raft): void
  followerStep(r: Raft, m: Message): void
  candidateStep(r: Raft, m: Message): void
  campaign(r: Raft, kind: Campaign): void
  voteStep(r: Raft, m: VoteMessage): void
  refuseVote(r: Raft, m: VoteMessage): void
  refusesToHear(r: Raft, m: VoteMessage): boolean
  learnCommit(r: Raft, index: Index, term: Term): void
}

export type Unaddressed<M> = M extends Message ? Omit<M, 'from' | 'term'> & { term?: Term } : never

/**
 * The state of one member, and the rules that apply in every role (thesis 3). It is deterministic: time comes from
 * `tick`, and randomness from `rng`.
 */
export class Raft {
  readonly id: NodeId
  readonly config: RaftConfig
  readonly log: RaftLog
  readonly view: LogView
  readonly roles: RoleHandlers
  readonly rng: () => number
  readonly trace: ((e: TraceEvent) => void) | undefined

  term: Term = 0
  vote: NodeId = NONE
  leader: NodeId = NONE
  role: Role = 'follower'
  conf: ConfState
  /** The progress of every member of `conf`, in ID order. Only a leader keeps it up to date. */
  progress = new Map<NodeId, Progress>()
  votes = new Map<NodeId, boolean>()
  leading: LeaderState

  /** Ticks since the last sign of a leader (follower), since the campaign began (candidate), since the last quorum check (leader). */
  electionElapsed = 0
  heartbeatElapsed = 0
  electionTimeout = 0
  /**
   * The multiplier for timeouts and quorum checks. Without it, no leader could be elected when responses take longer
   * than a timeout.
   */
  patience = 1
  /** Ticks with a leader since `patience` last changed. */
  #calm = 0
  /** Ticks since this member entered the current term. */
  #termAge = 0
  /** Terms up to this one no longer increase `patience`, so that each election counts only once. */
  #hastyTerm: Term = 0

  /** Messages that can be sent immediately. */
  messages: Message[] = []
  /**
   * Messages that can be sent only when everything accepted so far is durable. Some may be addressed to this member.
   */
  afterSync: Message[] = []
  reads: { id: string; index: Index }[] = []
  /** A member needs a snapshot that storage does not have yet. */
  snapshotWanted = false

  constructor(
    config: RaftConfig,
    view: LogView,
    rng: () => number,
    roles: RoleHandlers,
    trace?: (e: TraceEvent) => void,
  ) {
    validateConfig(config)
    this.id = config.id
    this.config = config
    this.view = view
    this.roles = roles
    this.rng = rng
    this.trace = trace
    this.log = new RaftLog(view, config.maxApplyingBytes)
    this.leading = noLeadership()
    const initial = view.initial()
    this.conf = initial.conf
    this.#loadState(initial.hard.term, initial.hard.vote, Math.max(initial.hard.commit, config.applied))
    this.#loadConf(initial.index)
    this.becomeFollower(this.term, NONE)
  }

  #loadState(term: Term, vote: NodeId, commit: Index): void {
    this.term = term
    this.vote = vote
    this.log.commitTo(commit)
    const applied = Math.max(this.config.applied, this.log.applied)
    assertInvariant(
      applied <= this.log.lastIndex,
      () => `applied ${applied} is beyond the log's end ${this.log.lastIndex}`,
    )
    this.log.applied = this.log.applying = applied
  }

  /** Configurations take effect when applied, so the current one is the stored one plus what was applied since. */
  #loadConf(since: Index): void {
    const { applied } = this.log
    assertInvariant(
      since <= applied,
      () => `the configuration of ${since} is newer than the applied index ${applied}`,
    )
    for (let lo = since + 1; lo <= applied;) {
      const page = this.log.slice(lo, applied + 1, this.config.maxMessageBytes)
      for (const e of page) if (e.kind === 'config') this.conf = nextConf(this.conf, decodeConfChange(e.data))
      lo += page.length
    }
    this.#trackMembers()
  }

  /**
   * Queues a message. Votes, vote requests and acknowledgements of entries wait for the disk. Other messages do not.
   */
  send(m: Unaddressed<Message>): void {
    const full = { term: this.term, ...m, from: this.id } as Message
    switch (full.type) {
      // A vote request claims a log and a term. Were either lost in a crash, a late answer could elect the restarted
      // member in the same term with a shorter log than the one that was voted for.
      case 'vote':
      case 'voteReply':
      case 'preVoteReply':
      case 'appendReply':
        this.afterSync.push(full)
        break
      default:
        assertInvariant(full.to !== this.id, () => `${full.type} addressed to itself`)
        this.messages.push(full)
    }
  }

  tick(): void {
    this.#termAge++
    this.#calmDown()
    if (this.role === 'leader') {
      this.roles.leaderTick(this)
      return
    }
    this.electionElapsed++
    if (this.electionElapsed >= this.electionTimeout * this.patience && this.promotable) {
      this.electionElapsed = 0
      this.roles.campaign(this, 'preVote')
    }
    // A learner never campaigns, so it would otherwise report a dead leader forever.
    if (!this.promotable && this.electionElapsed >= 3 * this.config.electionTicks * this.patience)
      this.leader = NONE
  }

  /**
   * The number of upcoming ticks that will neither send a message nor change the role. It is at most one heartbeat
   * interval.
   */
  get quietTicks(): number {
    const { heartbeatTicks, electionTicks } = this.config
    const leads = this.role === 'leader'
    if (!leads && !this.promotable) return heartbeatTicks
    if (leads && this.leading.transferee !== NONE) return 0
    const toTimeout = (leads ? electionTicks : this.electionTimeout) * this.patience - this.electionElapsed
    const toHeartbeat = leads ? heartbeatTicks - this.heartbeatElapsed : heartbeatTicks + 1
    // Halving the patience may bring the timeout at once.
    const toCalm = this.patience > 1 ? CALM * electionTicks - this.#calm : Infinity
    return Math.max(0, Math.min(toTimeout, toHeartbeat, toCalm) - 1)
  }

  /**
   * Increases `patience`, because a timeout in that term expired too early. A commit in that term or a later one proves
   * that the timeouts are long enough: the cause was an outage, and longer timeouts would only delay the next failover.
   */
  waitLonger(term: Term): void {
    if (term <= Math.max(this.#hastyTerm, this.log.term(this.log.committed) ?? 0)) return
    this.#hastyTerm = term
    this.patience = Math.min(MAX_PATIENCE, this.patience * 2)
    this.#calm = 0
  }

  /**
   * Records that this term's leader is transferring leadership, so its later messages do not indicate an early
   * timeout.
   */
  handOver(): void {
    this.#hastyTerm = Math.max(this.#hastyTerm, this.term)
  }

  #calmDown(): void {
    if (this.patience === 1 || this.leader === NONE || ++this.#calm < CALM * this.config.electionTicks) return
    this.patience /= 2
    this.#calm = 0
  }

  /** Whether this member may campaign: it must be a voter, and must not be waiting for a snapshot. */
  get promotable(): boolean {
    return isVoter(this.conf, this.id) && !this.log.hasPendingSnapshot
  }

  becomeFollower(term: Term, leader: NodeId): void {
    this.#reset(term)
    this.leader = leader
    this.#become('follower')
  }

  /**
   * Starts a pre-vote. The term and vote do not change until a quorum says that the election could be won (thesis
   * 9.6).
   */
  becomePreCandidate(): void {
    assertInvariant(this.role !== 'leader', 'a leader does not campaign')
    this.votes.clear()
    this.leader = NONE
    this.#become('preCandidate')
  }

  becomeCandidate(): void {
    assertInvariant(this.role !== 'leader', 'a leader does not campaign')
    this.#reset(this.term + 1)
    this.vote = this.id
    this.#become('candidate')
  }

  becomeLeader(): void {
    assertInvariant(this.role === 'candidate', 'only a candidate becomes leader')
    this.#reset(this.term)
    this.leader = this.id
    this.#become('leader')
    this.roles.leaderElected(this)
  }

  #become(role: Role): void {
    this.role = role
    this.trace?.({ event: 'role', id: this.id, role, term: this.term })
  }

  #reset(term: Term): void {
    assertInvariant(term >= this.term, 'the term went backwards')
    // Stepping down within a term keeps the vote: clearing it would allow a second one.
    if (this.term !== term) {
      this.term = term
      this.vote = NONE
      this.#termAge = 0
    }
    this.leader = NONE
    this.electionElapsed = 0
    this.heartbeatElapsed = 0
    this.electionTimeout = this.config.electionTicks + Math.floor(this.rng() * this.config.electionTicks)
    this.votes.clear()
    this.leading = noLeadership()
    this.progress.clear()
    this.#trackMembers()
  }

  newProgress(id: NodeId, next: Index): Progress {
    const { maxInflightMessages, maxInflightBytes } = this.config
    return new Progress(
      next,
      this.conf.learners.includes(id),
      new Inflights(maxInflightMessages, maxInflightBytes),
    )
  }

  #trackMembers(): void {
    const before = this.progress
    this.progress = new Map()
    for (const id of members(this.conf)) {
      let pr = before.get(id)
      if (!pr) {
        pr = this.newProgress(id, this.log.lastIndex + 1)
        // A new member counts as active until the next quorum check.
        pr.recentActive = before.size > 0
      }
      pr.isLearner = this.conf.learners.includes(id)
      this.progress.set(id, pr)
    }
  }

  /** Queues pending appends. It is called before the outgoing messages are collected. */
  flush(): void {
    if (this.role === 'leader' && this.leading.unsent) this.roles.leaderFlush(this)
  }

  step(m: Message): void {
    this.trace?.({ event: 'receive', id: this.id, term: this.term, message: m })
    // A vote for an abandoned or superseded election indicates that the timeout is too short.
    if (m.type === 'voteReply' && (m.term < this.term || this.role === 'preCandidate'))
      this.waitLonger(m.term)
    if (m.term > this.term) {
      if (!this.#higherTerm(m)) return
    } else if (m.term !== 0 && m.term < this.term) {
      this.#lowerTerm(m)
      return
    }
    if ('commitTerm' in m) this.roles.learnCommit(this, m.commit, m.commitTerm)
    if (m.type === 'vote' || m.type === 'preVote') this.roles.voteStep(this, m)
    else if (this.role === 'leader') this.roles.leaderStep(this, m)
    else if (this.role === 'follower') this.roles.followerStep(this, m)
    else this.roles.candidateStep(this, m)
  }

  /** False when the message must be ignored. */
  #higherTerm(m: Message): boolean {
    if ((m.type === 'vote' || m.type === 'preVote') && this.roles.refusesToHear(this, m)) return false
    if (m.type === 'preVote') return true // a pre-vote never changes the term
    if (m.type === 'vote' && m.transfer) this.handOver()
    if (m.type === 'preVoteReply' && m.granted) return true // carries the requested term
    const fromLeader = m.type === 'append' || m.type === 'heartbeat' || m.type === 'snapshot'
    this.becomeFollower(m.term, fromLeader ? m.from : NONE)
    return true
  }

  #lowerTerm(m: Message): void {
    if (m.type === 'heartbeat' || m.type === 'append' || m.type === 'snapshot') {
      // Tell the stale leader about the new term. Our vote requests would be ignored under its lease.
      // If the term has just changed, the timeout was too short. A leader that returns later was partitioned.
      if (this.#termAge < 2 * this.config.electionTicks * this.patience) this.waitLonger(m.term)
      this.send({ type: 'appendReply', to: m.from, index: 0, rejected: false, hintIndex: 0, hintTerm: 0 })
    } else if (m.type === 'preVote') {
      // Ignoring the request could deadlock, because the sender needs our term to catch up.
      this.roles.refuseVote(this, m)
    }
  }

  commitTo(index: Index): void {
    const before = this.log.committed
    this.log.commitTo(index)
    if (this.log.committed !== before) this.traceCommit()
  }

  traceCommit(): void {
    this.trace?.({ event: 'commit', id: this.id, term: this.term, commit: this.log.committed })
  }

  /** Applies a committed configuration change. An invalid change has no effect on any member. */
  applyConf(change: ConfChange): ConfState {
    // No entries are handed out while a snapshot is pending, so the change is older and the snapshot includes it.
    if (!this.log.hasPendingSnapshot) this.switchConf(nextConf(this.conf, change))
    return this.conf
  }

  switchConf(conf: ConfState): void {
    this.conf = conf
    this.#trackMembers()
    this.trace?.({ event: 'conf', id: this.id, term: this.term, conf })
    if (this.role === 'leader') this.roles.leaderConfChanged(this)
  }

  appliedTo(index: Index): void {
    const done: readonly Entry[] = this.log.appliedTo(index)
    if (this.role !== 'leader') return
    for (const e of done) this.leading.uncommittedBytes -= e.data.length
    this.leading.uncommittedBytes = Math.max(0, this.leading.uncommittedBytes)
    this.roles.leaderApplied(this)
  }
}

function nextConf(conf: ConfState, change: ConfChange): ConfState {
  try {
    return applyConfChange(conf, change)
  } catch (e) {
    if (e instanceof RaftError && e.code === 'conf_invalid') return conf
    throw e
  }
}
