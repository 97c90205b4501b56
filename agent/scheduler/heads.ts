import type { Command } from '../state/commands.ts'
import type { State } from '../state/state.ts'
import { holdFor, type Placed } from './backfill.ts'
import type { ClusterIndex } from './cluster-index.ts'
import { type Gang, resumes } from './gang.ts'
import { lastingBounds } from './holds.ts'
import type { Hold } from './hold.ts'
import type { HeldCapacity } from './held-capacity.ts'
import { VictimIndex } from './victims.ts'
import type { Leaving } from './leaving.ts'
import type { QuotaCheck } from './limits.ts'
import type { PlaceContext } from './place.ts'
import { findVictims, type Preemption } from './preemption.ts'
import type { Calendar } from './reservations.ts'
import { type Verdict, verdicts } from './pending-reasons.ts'

/** The maximum number of blocked gangs that get a hold. Each pool gets at most one. */
const mostHeads = 3
/** The maximum number of blocked gangs that are examined, including those that get no hold. */
const mostTried = 6

/** The decisions of the pass so far. `Heads` adds to `held`, `leaving` and `commands`. */
export interface HeadParts {
  readonly index: ClusterIndex
  readonly state: State
  readonly context: PlaceContext
  readonly now: number
  readonly calendar: Calendar
  readonly quotas: QuotaCheck
  readonly placed: readonly Placed[]
  readonly held: HeldCapacity
  readonly leaving: Leaving
  readonly commands: Command[]
}

/**
 * The outcome for a blocked gang: others are preempted (`leave`), capacity is held (`hold`), or neither if it never
 * fits.
 */
export interface Headway {
  readonly leave?: Verdict
  readonly hold?: Hold
}

/**
 * Handles the first gangs of a pass that do not fit: it preempts for them, or holds future capacity for them (EASY
 * backfill).
 */
export class Heads {
  readonly preempt: Preemption[] = []
  readonly #parts: HeadParts
  readonly #victimIndex: VictimIndex
  /** The pools that already have a hold. */
  readonly #pools = new Set<string>()
  #tried = 0
  /** These have their own limit, so that they cannot use up the tries of higher priorities. */
  #triedOverdue = 0

  constructor(parts: HeadParts) {
    this.#parts = parts
    this.#victimIndex = new VictimIndex(parts.index, parts.now)
  }

  mayBe(gang: Gang): boolean {
    return this.#pools.size < mostHeads && this.#tried < mostTried && !this.#pools.has(poolOf(gang))
  }

  *makeWay(gang: Gang, overdue: boolean): Generator<void, Headway, void> {
    const { context, index, state, now, calendar, quotas, placed, held, leaving, commands } = this.#parts
    const { workload } = gang
    if (held.holds.some(({ kind, owner }) => kind === 'nominated' && owner.id === workload.id))
      return { leave: verdicts.nominated() }
    if (!overdue) this.#tried += Number(!resumes(gang))
    else if (this.#triedOverdue++ >= mostTried) return {}
    yield* calendar.prepare(workload)
    const reserved = held.reserved(workload)
    const { beyond, bounds, boundNow } = lastingBounds(held.holds, workload, leaving, reserved)
    yield
    const request = { context, index, state, gang, bounds, boundNow, leaving, now }
    const victims = yield* findVictims({ ...request, victimIndex: this.#victimIndex, useOf: quotas.useOf })
    if (victims) {
      this.preempt.push(victims.preemption)
      commands.push({ type: 'workload.preempt', ...victims.preemption })
      held.add(victims.hold)
      leaving.add(victims.tasks)
      return { leave: verdicts.preempts(victims.names) }
    }
    // A task that waits for one certain GPU must not use up the hold that protects large gangs.
    if (resumes(gang)) return {}
    yield
    const hold = yield* holdFor(context, index, gang, { bounds: beyond, calendar, placed, overdue }, now)
    if (!hold) return {}
    this.#pools.add(poolOf(gang))
    held.add(hold)
    return { hold }
  }
}

/** Gangs of one pool compete for the same devices. */
const poolOf = ({ gpus, parts }: Gang): string => {
  const need = parts[0]?.shape.need
  return gpus === 0 ? 'cpu' : `gpu ${need?.model ?? ''} ${need?.mig ?? ''} ${need?.share ? 'shared' : ''}`
}
