import { setTimeout as pause } from 'node:timers/promises'
import { ProblemError } from '../../contract/index.ts'
import type { RaftDriver } from '../../raft/index.ts'
import type { Log } from '../daemon/log.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { nodeIdOf } from '../state/nodes/rules.ts'
import { LastContact } from './last-contact.ts'
import { settingOf } from '../state/settings/config.ts'
import type { NodeRow } from '../state/state.ts'
import { type Candidate, nextStep, type Step } from './voters.ts'
import { every } from '../time/every.ts'

/** The maximum number of entries by which a learner may lag and still be promoted. */
const nearlyAll = 100
const lookEveryMs = 500

export interface MembershipOptions {
  readonly cluster: Cluster
  readonly raft: RaftDriver
  /** Sends the cluster key to a learner, which must have it on disk before it becomes a voter. */
  readonly handOverKey: (node: string) => Promise<void>
  readonly log: Log<'info' | 'warn'>
  /** How long a voter must be unreachable before it is replaced, in ms. */
  readonly replaceAfterMs?: number
  /** Returns monotonic milliseconds. */
  readonly clock?: () => number
}

/** Runs on the leader, and reconciles Raft membership with the cluster's nodes, one change at a time. */
export class Membership {
  readonly #options: MembershipOptions
  readonly #silence: LastContact
  readonly #unsubscribe: () => void
  /** The timer runs only on the leader, to avoid needless wake-ups on followers. */
  #stopTimer: (() => void) | undefined
  #busy = false
  /** Resolves when the operation in progress has finished. */
  #step: Promise<void> = Promise.resolve()
  #refusal = ''

  constructor(options: MembershipOptions) {
    this.#options = options
    const { replaceAfterMs = 10 * 60_000, clock = () => performance.now() } = options
    this.#silence = new LastContact(clock, { lostMs: replaceAfterMs, lookEveryMs })
    this.#unsubscribe = options.cluster.onStatus(({ isLeader }) => this.#reconcileWhile(isLeader))
    this.#reconcileWhile(options.cluster.status().isLeader)
  }

  stop(): void {
    this.#unsubscribe()
    this.#reconcileWhile(false)
  }

  #reconcileWhile(leads: boolean): void {
    if (leads) {
      this.#stopTimer ??= every(lookEveryMs, () => void this.#reconcile())
      return
    }
    this.#stopTimer?.()
    this.#stopTimer = undefined
    this.#silence.forget()
  }

  /** Runs `work` while no membership change is in progress. */
  async alone<T>(work: () => Promise<T>): Promise<T> {
    while (this.#busy) await this.#step
    this.#busy = true
    const done = work()
    this.#step = done.then(
      () => undefined,
      () => undefined,
    )
    try {
      return await done
    } finally {
      this.#busy = false
    }
  }

  /**
   * Moves the vote of the only voter, which is this node, to a learner. As the new leader, it then demotes this node.
   * Throws ProblemError `conflict` if the learner is behind, or the error of the step that failed.
   */
  moveVoteTo({ id, name, member }: NodeRow): Promise<void> {
    const { raft, log } = this.#options
    return this.alone(async () => {
      const isReady = () => this.#candidates().some((one) => one.member === member && one.ready)
      // Raft periodically resets which peers are active.
      for (let tries = 0; !isReady(); tries++) {
        if (tries === 20)
          throw new ProblemError(
            'conflict',
            `Cannot promote ${name}: it is not responding, or has not caught up with the leader.`,
            {
              hint: 'Check that its agent is running, and try again.',
            },
          )
        await pause(100)
      }
      await this.#take({ change: { changes: [{ type: 'voter', id: member }] } })
      log.info({ to: id }, 'transferring leadership to the promoted node')
      await raft.transferLeadership(member)
    })
  }

  async #reconcile(): Promise<void> {
    const status = this.#options.raft.status()
    if (status.role !== 'leader') return
    this.#silence.look(status.progress)
    if (!this.#busy) await this.alone(() => this.#stepOn(status))
  }

  async #stepOn({ conf, id }: ReturnType<RaftDriver['status']>): Promise<void> {
    try {
      const step = nextStep(
        this.#candidates(),
        conf,
        id,
        settingOf(this.#options.cluster.state(), 'max-voters'),
      )
      if (step) await this.#take(step)
      this.#refusal = ''
    } catch (error) {
      // A learner is unreachable or leadership was lost. The step is retried soon, so log each error only once.
      const refusal = String(error)
      if (refusal !== this.#refusal) this.#options.log.warn({ err: error }, 'membership change failed')
      this.#refusal = refusal
    }
  }

  #candidates(): Candidate[] {
    const { cluster, raft } = this.#options
    const { progress, commit } = raft.status()
    return [...cluster.state().nodes.values()].map(({ member, cordon, tie_breaker }) => {
      const peer = progress.get(member)
      // Require `match > 0`: a new member counts as active before it responds, and a short log passes the lag check.
      const ready = !!peer?.recentActive && peer.match > 0 && peer.match + nearlyAll >= commit
      return {
        member,
        ready,
        lost: this.#silence.isLost(member),
        leaving: cordon?.drain?.power_off ?? false,
        tieBreaker: !!tie_breaker,
      }
    })
  }

  async #take(step: Step): Promise<void> {
    const { raft, log, handOverKey } = this.#options
    if ('handTo' in step) {
      log.info(
        { to: nodeIdOf(step.handTo) },
        'transferring leadership because this node was removed, is about to be powered off, or is a tie-breaker',
      )
      return raft.transferLeadership(step.handTo)
    }
    const { changes } = step.change
    for (const { type, id } of changes) if (type === 'voter') await handOverKey(nodeIdOf(id))
    const conf = await raft.changeMembers(step.change)
    log.info({ changes, voters: conf.voters, learners: conf.learners }, 'membership changed')
  }
}
