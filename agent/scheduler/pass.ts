import type { Command, Placement } from '../state/commands.ts'
import { isLive, replicasOf } from '../state/resources/endpoints.ts'
import type { State } from '../state/state.ts'
import { unlimitedMs } from '../state/scheduling/reserved.ts'
import type { Placed } from './backfill.ts'
import type { CapacityView, Take } from './capacity-view.ts'
import type { ClusterIndex } from './cluster-index.ts'
import { waitedLong } from './aging.ts'
import { endOf, type Gang, liesAnywhere, resumes } from './gang.ts'
import { Heads } from './heads.ts'
import { HeldQuota } from './held-quota.ts'
import { HeldCapacity } from './held-capacity.ts'
import type { Entry, Lane, Pool, Turn } from './lanes.ts'
import { QuotaCheck } from './limits.ts'
import { Leaving } from './leaving.ts'
import { type Bounds, hasRoom, noBounds, type PlaceContext, placeGang } from './place.ts'
import { nominationHolds } from './nominations.ts'
import { placementsOf } from './placements.ts'
import { type Eviction, overruns } from './overruns.ts'
import { Calendar } from './reservations.ts'
import { chargesFor, shareTable } from './fair-share.ts'
import type { Surroundings } from './surroundings.ts'
import { type UpdateScope, ReasonUpdates } from './reason-updates.ts'
import { type Shares, FairShareQueue } from './fair-share-queue.ts'
import { type Blocked, lacksRoom, type Verdict, verdicts } from './pending-reasons.ts'
import type { StoredReason } from '../../contract/index.ts'
import type { Hold } from './hold.ts'
import type { Preemption } from './preemption.ts'

/** Observes every gang that a pass examines, in order. */
export interface Trace {
  /** `verdict` is null when the gang was placed. */
  visited(entry: Entry, gang: Gang, verdict: Verdict | null, takes: readonly Take[], held: HeldCapacity): void
}

/** The planner's decisions. Each is proposed to the log and checked again there. */
export interface Plan {
  /** All commands in order. Each can depend on the earlier ones. */
  readonly commands: readonly Command[]
  readonly place: readonly { readonly workload: string; readonly placements: readonly Placement[] }[]
  readonly wait: readonly { readonly workload: string; readonly reason: StoredReason }[]
  readonly preempt: readonly Preemption[]
  /** The evictions that clear reservations that have begun. */
  readonly evict: readonly Eviction[]
  /** The capacity that is held for pending workloads. */
  readonly holds: readonly Hold[]
}

export interface PassOptions {
  readonly trace?: Trace
  readonly updateReasons?: UpdateScope
}

/** The number of turns per step. Most take microseconds, but the first ones compute the capacity of all nodes. */
const turnsAtOnce = 4
const firstTurns = 24

/** One scheduling pass over all pending workloads. `undo` reverts its tentative placements on the index. */
export class Pass {
  readonly #index: ClusterIndex
  readonly #view: CapacityView
  readonly #state: State
  readonly #surroundings: Surroundings
  readonly #context: PlaceContext
  readonly #trace: Trace | undefined
  readonly #takes: Take[] = []
  readonly #placed: Placed[] = []
  readonly #commands: Command[] = []
  readonly #place = new Map<string, Placement[]>()
  readonly #held: HeldCapacity
  readonly #heldQuota: HeldQuota
  readonly #calendar: Calendar
  readonly #quotas: QuotaCheck
  readonly #reasonUpdates: ReasonUpdates
  readonly #noCapacity = new Map<string, Verdict>()
  /** The IDs of the volumes that got a node in this pass. */
  readonly #attached = new Set<string>()
  readonly #leaving: Leaving
  readonly #heads: Heads
  /** Caches the verdicts of families that holds have blocked. Each applies to run times longer than `from` (ms). */
  readonly #heldOut = new Map<string, { from: number; why: Verdict }>()

  constructor(
    index: ClusterIndex,
    state: State,
    surroundings: Surroundings,
    { trace, updateReasons = 'all' }: PassOptions,
  ) {
    this.#index = index
    this.#view = index.view
    this.#state = state
    this.#surroundings = surroundings
    this.#context = { ...surroundings, view: index.view, siblings: (id) => this.#siblings(id) }
    this.#quotas = new QuotaCheck(state, surroundings.now)
    this.#calendar = new Calendar(state, index.view, index.calendar, surroundings.now)
    this.#leaving = new Leaving(state)
    this.#held = new HeldCapacity(index.view, this.#calendar, this.#leaving)
    this.#heldQuota = new HeldQuota(index, state, this.#quotas.useOf, surroundings.now)
    this.#trace = trace
    this.#reasonUpdates = new ReasonUpdates(updateReasons, surroundings.now, index.lanes.size)
    this.#heads = new Heads({
      index,
      state,
      now: surroundings.now,
      context: this.#context,
      calendar: this.#calendar,
      quotas: this.#quotas,
      placed: this.#placed,
      held: this.#held,
      leaving: this.#leaving,
      commands: this.#commands,
    })
  }

  /** Plans all pending workloads. `earlier` has the capacity that is already held for others. */
  *run(earlier: readonly Hold[] = []): Generator<void, Plan, void> {
    yield* this.#begin()
    for (const hold of earlier) this.#held.add(hold)
    const evict = overruns(this.#index, this.#state, this.#surroundings.now)
    for (const eviction of evict) {
      this.#commands.push({ type: 'workload.evict', ...eviction })
      this.#leaving.add(eviction.tasks)
    }
    yield
    const shares = shareTable(this.#state, this.#index.lanes, this.#surroundings.now)
    yield* this.#runPool('gpu', shares)
    yield* this.#runPool('cpu', shares)
    for (const awaited of this.#heldQuota.awaited) this.#commands.push(...this.#reasonUpdates.lineUp(awaited))
    const place = [...this.#place].map(([workload, placements]) => ({ workload, placements }))
    const commands = this.#commands
    const { preempt } = this.#heads
    const { holds } = this.#held
    return { commands, place, wait: this.#reasonUpdates.wait, preempt, evict, holds }
  }

  /**
   * Plans only the gang of one pending task, and leaves the index as it was. Returns its placement, or with `mayWait`
   * the preemption or hold that gets it one later.
   */
  *runGang(task: string, mayWait: boolean): Generator<void, { command?: Command; hold?: Hold }, void> {
    const entry = this.#index.lanes.entry(this.#state.tasks.get(task)?.workload ?? '')
    const gang = entry?.gangs.find(({ tasks }) => tasks.some(({ id }) => id === task))
    if (!entry || !gang) return {}
    yield* this.#begin()
    const verdict = this.#try(gang, entry.running === 0, false)
    this.undo()
    const { hold } = verdict?.first && mayWait ? yield* this.#heads.makeWay(gang, false) : {}
    return { command: this.#commands[0], hold }
  }

  *#begin(): Generator<void, void, void> {
    this.#view.refresh(this.#surroundings)
    yield
    for (const hold of nominationHolds(this.#index, this.#state, this.#surroundings.now)) this.#held.add(hold)
    yield
  }

  /** Returns a verdict if a quota is exceeded or held. `first` means that the workload has no running tasks. */
  quotaAgainst(gang: Gang, first: boolean): Verdict | undefined {
    const over = this.#quotas.over(gang, first)
    return over ? verdicts.quota(over) : this.#heldQuota.why(gang)
  }

  #siblings(id: string) {
    const { endpoint = '', revision } = this.#state.workloads.get(id)?.replica ?? {}
    return replicasOf(this.#state, endpoint)
      .filter((one) => one.revision === revision && isLive(one))
      .map(({ workload, task }) => this.#place.get(workload.id)?.[0]?.node ?? task.node)
  }

  undo(): void {
    for (const take of this.#takes.splice(0).reverse()) this.#view.giveBack(take)
  }

  *#runPool(pool: Pool, shares: Shares): Generator<void, void, void> {
    this.#heldOut.clear()
    const holdsBefore = this.#held.holds.length
    const turns = new FairShareQueue(this.#index.lanes.of(pool), shares, this.#surroundings.now)
    yield
    let served = 0
    for (let turn = turns.next(); turn; turn = turns.next()) {
      if (served < firstTurns) yield* this.#prepare(turn.head)
      const before = this.#workDone
      const blocked = this.#serve(turns, turn)
      if (blocked) {
        const verdict = yield* this.#head(turns, turn, blocked)
        if (verdict) this.#refuse(turns, turn, blocked.gang, verdict)
        else turns.postpone(turn)
        if (!this.#heads.mayBe(blocked.gang)) this.#endHopeless(turns)
      }
      if (++served < firstTurns || served % turnsAtOnce === 0 || this.#workDone > before) yield
    }
    // Holds for GPU workloads must not delay workloads without GPUs.
    if (pool === 'gpu') this.#held.openToOthers(holdsBefore)
  }

  /**
   * Skips the lanes that cannot fit and whose pending reasons need no update, which are most lanes of a long queue. A
   * workload whose held quota blocks only these lanes becomes next in line in the next `all` pass.
   */
  #endHopeless(turns: FairShareQueue): void {
    const hopeless = new Map<string, boolean>()
    turns.endAll(({ lane, head }) => {
      const gang = head.gangs[0]
      if (
        !gang ||
        resumes(gang) ||
        !this.#reasonUpdates.isQuiet(lane) ||
        waitedLong(head, this.#surroundings.now)
      )
        return false
      let known = hopeless.get(lane.family)
      if (known === undefined)
        hopeless.set(lane.family, (known = !hasRoom(this.#view, gang) && !this.#heads.mayBe(gang)))
      return known && !this.#quotas.spent(gang)
    })
  }

  /** Increases with each turn that places a task or builds a pending reason. */
  get #workDone(): number {
    return this.#takes.length + this.#reasonUpdates.sentences
  }

  /** Fills the capacity and reservation caches in steps, because they are empty on a new leader. */
  *#prepare({ gangs: [gang] }: Entry): Generator<void, void, void> {
    if (!gang) return
    for (const { shape } of gang.parts) this.#view.capacity(shape)
    yield
    yield* this.#calendar.prepare(gang.workload)
  }

  /** Places the gangs of one entry. Returns a blocked gang if it needs the slow search for victims or a hold. */
  #serve(turns: FairShareQueue, turn: Turn): Blocked | undefined {
    const { head } = turn
    const { array_limit } = head.workload
    const most = array_limit === null ? Infinity : array_limit - head.running
    let placed = 0
    // Record only one reason per workload. Two would overwrite each other and trigger passes forever.
    let rest: [Gang, Verdict] | undefined
    for (const gang of head.gangs) {
      if (placed >= most) {
        rest = [gang, verdicts.arrayLimit(head.workload)]
        break
      }
      if (gang.notBefore > this.#surroundings.now) {
        rest ??= [gang, verdicts.notBefore(gang.notBefore)]
        continue
      }
      // The next pass, which that placement triggers, knows the volume's node.
      if (gang.workload.volumes?.some(({ id }) => this.#attached.has(id))) break
      const verdict = this.#try(gang, head.running + placed === 0, !placed && turns.isOverdue(turn))
      // The other tasks of an array do not need the GPU for which this one waits.
      if (verdict && resumes(gang) && gang !== head.gangs.at(-1)) {
        rest ??= [gang, verdict]
        continue
      }
      if (verdict) {
        if (verdict.first && this.#heads.mayBe(gang)) return { entry: head, gang, verdict }
        this.#refuse(turns, turn, gang, verdict)
        return undefined
      }
      placed++
      for (const charge of chargesFor(this.#state, gang)) turns.charge(charge)
    }
    if (rest) this.#block(head, ...rest)
    if (!placed) turns.waive(turn)
    turns.skip(turn)
    return undefined
  }

  #refuse(turns: FairShareQueue, turn: Turn, gang: Gang, verdict: Verdict): void {
    this.#block(turn.head, gang, verdict)
    if ((verdict.forAll && !lacksRoom(verdict)) || verdict.code === 'storage_quota_exceeded')
      turns.waive(turn)
    if (verdict.code === 'over_quota' && this.#starves(turn.head))
      this.#heldQuota.holdFor({ entry: turn.head, gang, verdict })
    if (verdict.forAll) this.#blockLane(turns, turn, verdict)
    else if (verdict.from === undefined) turns.skip(turn)
    else this.#passOver(turns, turn, verdict, verdict.from)
  }

  /** Skips the lane's entries that run long enough to be blocked by the same holds as its head. */
  #passOver(turns: FairShareQueue, turn: Turn, verdict: Verdict, from: number): void {
    const { lane } = turn
    if (isPast(lane.shortest, from) && this.#nextToBlock(lane, turn.at + 1, verdict) >= lane.members.length)
      return turns.end(turn)
    turns.skip(turn, (entry) => {
      const gang = entry.gangs[0]
      if (!gang || !isPast(entry.span, from)) return false
      this.#block(entry, gang, verdict)
      return true
    })
  }

  /** Applies the head's verdict to the rest of its lane. */
  #blockLane(turns: FairShareQueue, turn: Turn, verdict: Verdict): void {
    turns.end(turn)
    const { lane } = turn
    for (let at = turn.at; (at = this.#nextToBlock(lane, at + 1, verdict)) < lane.members.length;) {
      const entry = lane.members[at]
      const gang = entry?.gangs[0]
      if (entry && gang) this.#block(entry, gang, verdict)
    }
  }

  #nextToBlock(lane: Lane, from: number, verdict: Verdict): number {
    return this.#trace ? from : this.#reasonUpdates.nextToUpdate(lane, from, verdict)
  }

  #block(entry: Entry, gang: Gang, verdict: Verdict): void {
    this.#trace?.visited(entry, gang, verdict, [], this.#held)
    this.#reasonUpdates.update(entry, verdict)
  }

  /** Places the gang and returns null, or returns the first rule that blocks it. */
  #try(gang: Gang, first: boolean, overdue: boolean): Verdict | null {
    const { workload } = gang
    const { now } = this.#surroundings
    const quota = this.quotaAgainst(gang, first)
    if (quota) return quota
    if (!hasRoom(this.#view, gang)) return this.#noCapacityFor(gang)
    const early = verdicts.tooEarlyToSpread(this.#view, gang)
    if (early) return early
    const end = endOf(workload, now)
    const out = this.#heldOut.size ? this.#heldOut.get(this.#held.signature(gang)) : undefined
    if (out && isPast(end - now, out.from)) return out.why
    const takes = placeGang(this.#context, gang, this.#held.boundsFor(workload, end))
    if (takes) return this.#take(gang, takes, end, first, overdue)
    // A gang that only holds block is behind their owners. One that a reservation blocks may get its own hold.
    const behind = this.#fits(gang, this.#held.reserved(workload))
    if (!behind && !this.#fits(gang, noBounds)) return this.#noCapacityFor(gang)
    const held = this.#held.why(gang, now)
    // Other gangs of this family that overlap all of these holds cannot fit either.
    this.#heldOut.set(this.#held.signature(gang), { from: held.from, why: held })
    return behind ? held : { ...held, first: true }
  }

  /** Whether the gang would fit within these bounds. */
  #fits(gang: Gang, bounds: Bounds): boolean {
    if (!hasRoom(this.#view, gang, bounds)) return false
    if (liesAnywhere(gang)) return true
    const mark = this.#view.mark()
    const found = placeGang(this.#context, gang, bounds)
    for (const take of found?.toReversed() ?? []) this.#view.giveBack(take)
    this.#view.rewind(mark)
    return found !== undefined
  }

  #take(gang: Gang, takes: readonly Take[], end: number, first: boolean, overdue: boolean): null {
    const { workload } = gang
    for (const { id, isPinned } of workload.volumes ?? []) if (!isPinned) this.#attached.add(id)
    this.#takes.push(...takes)
    this.#placed.push({ takes, end })
    this.#held.placed(workload, end, takes)
    // The nomination's hold is released, so the cached verdicts are stale.
    if (this.#index.nominated.has(workload.id)) this.#heldOut.clear()
    this.#quotas.charge(gang, first)
    let placements = this.#place.get(workload.id)
    if (!placements) {
      this.#place.set(workload.id, (placements = []))
      this.#commands.push({ type: 'workload.place', id: workload.id, placements })
    }
    placements.push(...placementsOf(gang, takes, overdue))
    const entry = this.#index.lanes.entry(workload.id)
    if (entry) this.#trace?.visited(entry, gang, null, takes, this.#held)
    return null
  }

  /**
   * Preempts or holds capacity for a gang, and returns its verdict. After a long wait, a hold makes it next in line.
   * Returns null for an overdue gang that gets no hold, because it can still get one within its own priority.
   */
  *#head(turns: FairShareQueue, turn: Turn, blocked: Blocked): Generator<void, Verdict | null, void> {
    const overdue = turns.isOverdue(turn)
    const { leave, hold } = yield* this.#heads.makeWay(blocked.gang, overdue)
    if (leave) return leave
    if (!hold && overdue && !this.#place.has(blocked.entry.workload.id)) return null
    if (!hold) turns.waive(turn)
    else if (this.#starves(blocked.entry)) {
      this.#heldQuota.holdFrom(blocked, hold.at)
      this.#commands.push(...this.#reasonUpdates.lineUp(blocked))
    }
    return blocked.verdict
  }

  #starves(entry: Entry): boolean {
    return waitedLong(entry, this.#surroundings.now) && !this.#place.has(entry.workload.id)
  }

  /** Returns the verdict for insufficient capacity, cached per family. */
  #noCapacityFor(gang: Gang): Verdict {
    let known = this.#noCapacity.get(gang.family)
    if (!known) this.#noCapacity.set(gang.family, (known = verdicts.noRoom(this.#view, gang)))
    return known
  }
}

/** Whether a run of `span` ms reaches a hold that begins in `from` ms. An unlimited run counts as one day. */
const isPast = (span: number, from: number): boolean =>
  span > from && (span !== Infinity || from < unlimitedMs)
