import { ProblemError, type StoredReason } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import type { Log } from '../daemon/log.ts'
import { type Applied, type Command, system } from '../state/commands.ts'
import type { State } from '../state/state.ts'
import type { PlannerMeter } from '../monitoring/monitor.ts'
import { ClusterIndex } from '../scheduler/cluster-index.ts'
import { planSteps } from '../scheduler/plan.ts'
import type { Plan } from '../scheduler/pass.ts'
import { inSlices } from './slices.ts'
import type { Surroundings } from '../scheduler/surroundings.ts'

/** Later events are coalesced for this long, ms; the first one plans at once. */
const coalesceMs = 50
/** A pass runs at this interval even without events, in case a wake-up was missed. */
const fullPassMs = 5_000
/** How often the numbers in pending reasons are refreshed, and how many reasons at a time. */
const textsMs = 30_000
const mostTexts = 50
/** The maximum number of changed causes proposed per pass. Applying them triggers the next pass. */
const mostFresh = 500
/** The maximum number of concurrent proposals. */
const mostInFlight = 64
/** With more shapes than this, the index is rebuilt to drop the unused ones. */
const mostShapes = 5_000

export interface PlannerParts {
  readonly cluster: Cluster
  readonly surroundings: () => Surroundings
  readonly log: Log
  readonly meter?: PlannerMeter
}

/** Whether an entry was rejected or only audited. Planning after it would repeat the same rejected commands. */
const changedNothing = ({ changed, restored }: Applied): boolean =>
  !restored && changed.size === (changed.has('auditHead') ? 1 : 0)

/** Lets `apply` reject a command if its workload has been edited since `state`. */
const withEdits = (command: Command, { workloads }: State): Command =>
  command.type === 'workload.place' || command.type === 'workload.preempt'
    ? { ...command, edits: workloads.get(command.id)?.edits ?? 0 }
    : command

/** Runs the pure planner on the leader whenever something changed, and proposes what it finds. */
export class Planner {
  readonly #cluster: Cluster
  readonly #surroundings: () => Surroundings
  readonly #log: Log
  readonly #meter: PlannerMeter | undefined
  readonly #unsubscribe: (() => void)[]
  #stopped = false
  #running = false
  #dirty = false
  #timer: NodeJS.Timeout | undefined
  /** Built when this agent becomes the leader. `#changes` has the entries that it does not include yet. */
  #index: ClusterIndex | undefined
  #changes: Applied[] = []
  #nextTexts = 0

  constructor({ cluster, surroundings, log, meter }: PlannerParts) {
    this.#cluster = cluster
    this.#surroundings = surroundings
    this.#log = log
    this.#meter = meter
    const wake = () => this.#wake()
    const follow = (applied: Applied) => {
      if (changedNothing(applied)) return
      if (this.#index) this.#changes.push(applied)
      this.#wake()
    }
    // Heartbeats arrive every second, so they trigger a pass only if workloads may be pending.
    const heard = () => {
      if (!this.#index || this.#index.lanes.size || surroundings().replaceable?.length) wake()
    }
    this.#unsubscribe = [cluster.onApplied(follow), cluster.onStatus(wake), cluster.peers.onLiveness(heard)]
    const pass = setInterval(wake, fullPassMs)
    this.#unsubscribe.push(() => clearInterval(pass))
    wake()
  }

  stop(): void {
    this.#stopped = true
    clearTimeout(this.#timer)
    for (const unsubscribe of this.#unsubscribe) unsubscribe()
  }

  #wake(): void {
    // Followers also get liveness updates.
    if (!this.#cluster.status().isLeader) return this.#forget()
    this.#dirty = true
    if (this.#running || this.#timer || this.#stopped) return
    this.#running = true
    queueMicrotask(() => void this.#pass())
  }

  async #pass(): Promise<void> {
    this.#dirty = false
    try {
      if (this.#cluster.status().isLeader) await this.#planOnce()
      else this.#forget()
    } catch (error) {
      // The index may be inconsistent, so the next pass rebuilds it.
      this.#forget()
      this.#log.warn({ err: error }, 'planning pass failed')
    }
    this.#running = false
    if (this.#stopped) return
    this.#timer = setTimeout(() => {
      this.#timer = undefined
      if (this.#dirty) this.#wake()
    }, coalesceMs)
  }

  #forget(): void {
    this.#index = undefined
    this.#changes = []
  }

  async #planOnce(): Promise<void> {
    const { index, state } = await this.#upToDate()
    const surroundings = this.#surroundings()
    const updateReasons = surroundings.now >= this.#nextTexts ? 'all' : 'cause'
    if (updateReasons === 'all') this.#nextTexts = surroundings.now + textsMs
    const begun = performance.now()
    const found = await inSlices(planSteps(index, state, surroundings, { updateReasons }))
    this.#meter?.pass((performance.now() - begun) / 1000)
    if (!this.#stopped) await this.#propose(found, state)
  }

  /** Returns the index for the latest state. Changes are queued while it is being built or used. */
  async #upToDate(): Promise<{ index: ClusterIndex; state: State }> {
    const tooOld = this.#changes.some(({ restored }) => restored)
    if (this.#index && !tooOld && this.#index.shapes.size <= mostShapes) {
      const state = this.#cluster.state()
      this.#index.update(state, this.#changes)
      this.#changes = []
      return { index: this.#index, state }
    }
    this.#forget()
    // Build from one consistent state. The next pass applies later changes.
    const state = this.#cluster.state()
    const applied: Applied[] = []
    const unsubscribe = this.#cluster.onApplied((entry) => applied.push(entry))
    try {
      const index = await inSlices(ClusterIndex.build(state))
      this.#index = index
      this.#changes = applied
      return { index, state }
    } finally {
      unsubscribe()
    }
  }

  /** Proposes a plan. `apply` validates each command again, and a rejected one does not block the others. */
  async #propose({ commands, wait }: Plan, state: State): Promise<void> {
    await this.#inTurn(commands.map((command) => withEdits(command, state)))
    const isNew = ({ workload, reason }: { workload: string; reason: StoredReason }) =>
      state.workloads.get(workload)?.reason?.code !== reason.code
    const { fresh = [], known = [] } = Object.groupBy(wait, (one) => (isNew(one) ? 'fresh' : 'known'))
    const updates = [...fresh.slice(0, mostFresh), ...known.slice(0, mostTexts)]
    await this.#inTurn(
      updates.map(({ workload: id, reason }) => ({ type: 'workload.wait' as const, id, reason })),
    )
  }

  async #inTurn(commands: readonly Command[]): Promise<void> {
    for (let at = 0; at < commands.length && !this.#stopped; at += mostInFlight)
      await Promise.all(commands.slice(at, at + mostInFlight).map((command) => this.#proposeOne(command)))
  }

  async #proposeOne(command: Command): Promise<void> {
    try {
      await this.#cluster.propose(command, system)
      if (command.type === 'workload.place') this.#meter?.placed(command.placements.length)
    } catch (error) {
      // Leadership was lost or the state has changed. The next pass uses the latest state.
      if (error instanceof ProblemError) this.#meter?.refused(error.code)
      this.#log.warn({ err: error, command: command.type }, 'planned command rejected')
    }
  }
}
