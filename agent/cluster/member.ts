import { type Actor, type StoredAuditRecord, ProblemError } from '../../contract/index.ts'
import { setTimeout as pause } from 'node:timers/promises'
import { NONE, type RaftDriver, RaftError, type Status } from '../../raft/index.ts'
import { awaitTurn } from '../daemon/event-loop.ts'
import type { Archive } from '../store/metadata/archive.ts'
import type { Cluster, ClusterStatus, EventQuery, Peers } from '../cluster-interface/cluster.ts'
import { actorInLog, originOf } from '../cluster-interface/origin.ts'
import type { AuditPage, AuditRead } from '../store/metadata/audit-read.ts'
import type { Applied, Command, ResultOf } from '../state/commands.ts'
import { Freshness } from './freshness.ts'
import { noLeader } from './no-leader.ts'
import { nodeIdOf } from '../state/nodes/rules.ts'
import { type ClusterStateMachine, encodeEntry, readAnswer } from './state-machine.ts'
import type { Period } from '../state/quotas/gpu-allocations.ts'
import type { EventRow, GpuAllocation, State } from '../state/state.ts'

const proposeTimeoutMs = 10_000
/**
 * How long a request waits for a leader. Raft sends it again to a new leader, and applies it once. After this long without a
 * leader, requests fail immediately.
 */
const leaderWaitMs = 5_000

/** Implements `Cluster` with Raft, the replicated state and the peer connections. */
export class Member implements Cluster {
  readonly self: { readonly node: string; readonly member: number }
  readonly peers: Peers
  readonly #raft: RaftDriver
  readonly #machine: ClusterStateMachine
  readonly #clock: () => number
  readonly #freshness: Freshness
  /** When this agent lost its leader, or undefined while it has one. */
  #leaderless: number | undefined

  constructor(
    member: number,
    raft: RaftDriver,
    machine: ClusterStateMachine,
    peers: Peers,
    clock = () => performance.now(),
  ) {
    this.self = { member, node: nodeIdOf(member) }
    this.#raft = raft
    this.#machine = machine
    this.peers = peers
    this.#clock = clock
    this.#freshness = new Freshness(clock, () => raft.status().applied)
    const check = ({ leader }: Status) =>
      (this.#leaderless = leader === NONE ? (this.#leaderless ?? clock()) : undefined)
    check(raft.status())
    raft.onChange(check)
  }

  state(): State {
    return this.#machine.state
  }

  archive(): Archive {
    return this.#machine.archive
  }

  async propose<C extends Command>(
    command: C,
    actor: Actor,
    options: { timeoutMs?: number } = {},
  ): Promise<ResultOf<C>> {
    const timeoutMs = options.timeoutMs ?? this.#timeoutMs(proposeTimeoutMs)
    const origin = originOf(command, actor)
    const at = new Date().toISOString()
    const entry = encodeEntry({ v: 1, at, actor: actorInLog(actor), command, ...(origin ? { origin } : {}) })
    const { result } = await this.#raft
      .propose(entry, { timeoutMs })
      .catch((error) => this.#throwProblem(error))
    return readAnswer(result) as ResultOf<C>
  }

  async barrier(): Promise<void> {
    const timeoutMs = this.#timeoutMs(leaderWaitMs)
    const read = () => this.#raft.barrier({ timeoutMs })
    await this.#freshness.confirm(read).catch((error: unknown) => {
      // A read changes nothing, so its error is never `outcome_unknown`.
      if (error instanceof RaftError && (error.code === 'timeout' || error.code === 'stopped'))
        throw noLeader(this, { cause: error })
      return this.#throwProblem(error)
    })
    // One confirmation releases all waiting requests at once.
    await awaitTurn()
  }

  staleMs(): number | null {
    return this.#freshness.age()
  }

  /**
   * Records from a heartbeat response that a majority confirmed the leader `ageMs` ago, when it had applied `index`.
   */
  told(ageMs: number, index: number): void {
    this.#freshness.told(ageMs, index)
  }

  /**
   * Transfers leadership before a planned stop, so that no write waits for an election. Returns the new leader's node
   * ID.
   */
  async handOver(): Promise<string | undefined> {
    for (let tries = 0; ; tries++) {
      const { role, conf, progress } = this.#raft.status()
      if (role !== 'leader' || conf.voters.every((voter) => voter === this.self.member)) return undefined
      try {
        // A tie-breaker could hand leadership straight back.
        const isTieBreaker = (voter: number) => this.state().nodes.get(nodeIdOf(voter))?.tie_breaker
        const canLead = (voter: number) =>
          voter !== this.self.member && !isTieBreaker(voter) && progress.get(voter)?.recentActive
        await this.#raft.transferLeadership(
          conf.voters.some(isTieBreaker) ? conf.voters.find(canLead) : undefined,
        )
        const { leader } = this.status()
        return leader === this.self.node ? undefined : (leader ?? undefined)
      } catch (error) {
        // Raft periodically resets which peers are active, so retry after they have responded again.
        if (!(error instanceof RaftError) || error.code !== 'not_ready' || tries >= 3) throw error
        await pause(150)
      }
    }
  }

  /** Returns the request timeout in ms. Throws ProblemError `no_leader` if there has been no leader for too long. */
  #timeoutMs(usual: number): number {
    if (this.#leaderless === undefined) return usual
    const leaderlessMs = this.#clock() - this.#leaderless
    if (leaderlessMs < leaderWaitMs) return leaderWaitMs
    throw noLeader(this, { forMs: leaderlessMs })
  }

  /** Rethrows a Raft error as a ProblemError. */
  #throwProblem(error: unknown): never {
    if (!(error instanceof RaftError)) throw error
    switch (error.code) {
      case 'timeout':
      case 'stopped':
        throw new ProblemError('outcome_unknown', undefined, { cause: error })
      case 'busy':
        throw new ProblemError('busy', undefined, { cause: error })
      case 'too_large':
        throw new ProblemError('too_large', 'The change is too large for the Raft log.', { cause: error })
      default:
        throw noLeader(this, { cause: error })
    }
  }

  onApplied(listener: (applied: Applied) => void): () => void {
    return this.#machine.onApplied(listener)
  }

  status(): ClusterStatus {
    return toStatus(this.#raft.status(), this.self.member)
  }

  onStatus(listener: (status: ClusterStatus) => void): () => void {
    return this.#raft.onChange((status) => listener(toStatus(status, this.self.member)))
  }

  allocations(period: Period): AsyncIterable<GpuAllocation> {
    return this.#machine.allocations(period)
  }

  audit(read: AuditRead): Promise<AuditPage> {
    return this.#machine.audit(read)
  }

  auditAfter(seq: number): AsyncIterable<StoredAuditRecord> {
    return this.#machine.auditAfter(seq)
  }

  async events({
    subject,
    after,
    limit,
    order,
  }: EventQuery): Promise<{ items: EventRow[]; next: string | null }> {
    const items = await this.#machine.events({
      limit: limit + 1,
      newest: order === 'newest',
      ...(subject ? { subject: subject.id } : {}),
      ...(after ? { after } : {}),
    })
    const page = items.slice(0, limit)
    return { items: page, next: items.length > limit ? (page.at(-1)?.id ?? null) : null }
  }
}

function toStatus(status: Status, self: number): ClusterStatus {
  return {
    leader: status.leader ? nodeIdOf(status.leader) : null,
    isLeader: status.role === 'leader' && status.leader === self,
    term: status.term,
    commit: status.commit,
    applied: status.applied,
    voters: status.conf.voters,
    learners: status.conf.learners,
    leaving: status.conf.votersOutgoing,
  }
}
