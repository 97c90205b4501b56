import { ProblemError } from '../../contract/index.ts'
import type { Log } from '../daemon/log.ts'
import type { Cluster } from './cluster.ts'
import { type CommandOf, system } from '../state/commands.ts'
import { theCluster } from '../state/state.ts'
import { judgement } from '../peers/liveness.ts'

/** A leader is recorded only after this long, so that a series of failed elections adds no events. */
const steadyMs = 2_000
/** A new leader assumes that all nodes are alive, and needs this long to detect unreachable ones. */
const hearingMs = judgement.unreachableMs + 2_000
/** A flapping node is recorded as unreachable at most once in this interval. */
const flapMs = 60_000

/** Runs on the leader, and writes changes of leadership and node reachability to the log. */
export class LivenessLog {
  readonly #cluster: Cluster
  readonly #log: Log
  readonly #clock: () => number
  readonly #returned = new Map<string, number>()
  readonly #unsubscribe: () => void
  #leadsSince: number | undefined
  #busy = false

  /** `clock` returns monotonic milliseconds. */
  constructor(cluster: Cluster, log: Log, clock = () => performance.now()) {
    this.#cluster = cluster
    this.#log = log
    this.#clock = clock
    this.#unsubscribe = cluster.peers.onLiveness(() => void this.reconcile())
  }

  stop(): void {
    this.#unsubscribe()
  }

  /** Runs after every heartbeat. Never throws. */
  async reconcile(): Promise<void> {
    if (!this.#cluster.status().isLeader) this.#leadsSince = undefined
    else this.#leadsSince ??= this.#clock()
    if (this.#busy || this.#leadsSince === undefined) return
    this.#busy = true
    try {
      for (const command of this.#news(this.#clock(), this.#leadsSince)) {
        await this.#cluster.propose(command, system)
        if (command.type === 'node.liveness' && !command.unreachable)
          this.#returned.set(command.node, this.#clock())
      }
    } catch (error) {
      // The next heartbeat or the next leader retries.
      if (!(error instanceof ProblemError))
        this.#log.warn({ err: error }, 'failed to record a change in node health')
    } finally {
      this.#busy = false
    }
  }

  #news(now: number, leadsSince: number): CommandOf<'cluster.lead' | 'node.liveness'>[] {
    const { cluster, nodes } = this.#cluster.state()
    const self = this.#cluster.self.node
    const row = cluster.get(theCluster)
    const leads =
      row && row.leader !== self && now - leadsSince >= steadyMs
        ? [{ type: 'cluster.lead' as const, node: self }]
        : []
    const table = this.#cluster.peers.liveness()
    const changed = [...nodes.values()].flatMap(({ id, unreachable_since, inventory }) => {
      const { liveness, silent_ms } = table.get(id) ?? { liveness: 'unknown', silent_ms: null }
      const known = (unreachable_since ?? null) !== null
      const flaps = now - (this.#returned.get(id) ?? -flapMs) < flapMs
      // A node without an inventory is still joining.
      const fell = !known && liveness === 'unreachable' && inventory !== null && !flaps
      const back = known && liveness === 'ready' && now - leadsSince >= hearingMs
      if (!fell && !back) return []
      return [{ type: 'node.liveness' as const, node: id, unreachable: fell, silent_ms: silent_ms ?? 0 }]
    })
    return [...leads, ...changed]
  }
}
