// An agent's copy of the state. The rules are real, but one shared log stands in for Raft.
import { archiveDouble, ClusterDouble } from '../../agent/api/testing/cluster-double.ts'
import type { ClusterStatus } from '../../agent/cluster-interface/cluster.ts'
import type { Applied, Command, ResultOf } from '../../agent/state/commands.ts'
import type { Archived, State } from '../../agent/state/state.ts'
import type { Archive } from '../../agent/store/metadata/archive.ts'
import { type Actor, ProblemError } from '../../contract/index.ts'
import { type Network, SimulatedPeers } from './network.ts'
import { type AgentProcess, pausePoint, type Scheduler } from './scheduler.ts'

/** The state after one entry of the log. */
export interface Version {
  readonly applied: Applied
  readonly state: State
  readonly archived: readonly Archived[]
}

type SharedLog = Network & { readonly history: readonly Version[]; readonly scheduler: Scheduler }

/** A replica that can lag behind the log, and then catches up by entries or by a snapshot. */
export class Replica extends ClusterDouble {
  override readonly peers: SimulatedPeers
  /** A lagging replica catches up only for a barrier or a proposal. */
  isLagging = false
  readonly #cluster: SharedLog
  readonly #agent: AgentProcess
  #at: number

  /** `at` is the position in the cluster's history at which the replica starts. */
  constructor(cluster: SharedLog, agent: AgentProcess, at: number) {
    super(cluster.log, agent.node)
    this.peers = new SimulatedPeers(cluster, agent)
    this.#cluster = cluster
    this.#agent = agent
    this.#at = at
  }

  get #version(): Version {
    return this.#cluster.history[this.#at] as Version
  }

  override state(): State {
    return this.#version.state
  }

  override archive(): Archive {
    return archiveDouble(this.#version.archived, this.#version.applied.index)
  }

  override status(): ClusterStatus {
    return { ...super.status(), applied: this.#version.applied.index }
  }

  override async barrier(): Promise<void> {
    await pausePoint('barrier')
    await super.barrier()
    this.catchUp()
  }

  override async propose<C extends Command>(command: C, actor: Actor): Promise<ResultOf<C>> {
    await pausePoint(`propose ${command.type}`)
    await super.barrier()
    const result = super.propose(command, actor)
    await result.then(
      () => this.#cluster.scheduler.note(`${this.self.node} commits ${command.type}`),
      () => undefined,
    )
    await pausePoint(`receive the result of ${command.type}`)
    if (this.#cluster.losesReply(command.type)) throw new ProblemError('outcome_unknown')
    this.catchUp()
    return result
  }

  /** Applies the missing entries, and tells the listeners. */
  catchUp(): void {
    const { history, scheduler } = this.#cluster
    const last = history.length - 1
    scheduler.inBackground(this.#agent, () => {
      if (last - this.#at > 2 && scheduler.rng.chance(0.5)) {
        scheduler.note(`${this.self.node} restores a snapshot`)
        this.#at = last
        this.tell({ index: this.#version.applied.index, changed: new Map(), events: [], restored: true })
      }
      while (this.#at < last) {
        this.#at++
        this.tell(this.#version.applied)
      }
    })
  }
}
