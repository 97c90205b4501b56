import type { StoredReason } from '../../contract/index.ts'
import type { Workload } from '../state/workloads/queries.ts'
import type { CapacityView, Take } from './capacity-view.ts'
import { endOf, type Gang, hasGpus } from './gang.ts'
import { applyingTo, beginsOf, boundsFor, charge, type Blockers, within } from './holds.ts'
import type { Hold } from './hold.ts'
import type { Leaving } from './leaving.ts'
import type { Bounds } from './place.ts'
import type { Calendar } from './reservations.ts'
import type { Shape } from './shape.ts'
import type { NodeCapacity } from './node-capacity.ts'
import { heldReasons, type Verdict, verdicts } from './pending-reasons.ts'

/** The capacity that one pass holds for workloads ahead in the queue, for preemptors, and for reservations. */
export class HeldCapacity {
  readonly holds: Hold[] = []
  readonly #view: CapacityView
  readonly #calendar: Calendar
  readonly #leaving: Leaving
  readonly #bounds = new Map<string, Bounds>()
  readonly #reserved = new Map<string, Bounds>()

  constructor(view: CapacityView, calendar: Calendar, leaving: Leaving) {
    this.#view = view
    this.#calendar = calendar
    this.#leaving = leaving
  }

  add(hold: Hold): void {
    this.holds.push(hold)
    this.#bounds.clear()
  }

  /** Returns the capacity that a workload ending at `end` may use. Cached until the next placement or hold. */
  boundsFor(workload: Workload, end: number): Bounds {
    const key = `${this.#against(workload, end)} ${this.#calendar.key(workload)}`
    let known = this.#bounds.get(key)
    if (!known) {
      const beside = boundsFor(this.holds, workload, end, this.#leaving)
      this.#bounds.set(key, (known = within(beside, this.reserved(workload))))
    }
    return known
  }

  /** Like `boundsFor`, but considers only reservations. */
  reserved(workload: Workload): Bounds {
    const key = this.#calendar.key(workload)
    let known = this.#reserved.get(key)
    if (!known) this.#reserved.set(key, (known = this.#calendar.boundsFor(workload)))
    return known
  }

  /** Returns a key for the gang's family and the holds and reservations that can apply to it. */
  signature({ family, workload }: Gang): string {
    return `${family} | ${this.#against(workload, Infinity)} ${this.#calendar.signature(workload)}`
  }

  placed(workload: Workload, end: number, takes: readonly Take[]): void {
    for (const known of [this.#bounds, this.#reserved])
      for (const [key, bounds] of known)
        if (takes.some(({ nodeCap }) => bounds.has(nodeCap.index))) known.delete(key)
    charge(this.holds, workload, end, takes)
  }

  /** Explains which holds and reservations block a gang. `from` is the time until the last one begins, in ms. */
  why({ workload, parts }: Gang, now: number): Verdict & { readonly from: number } {
    const holds = applyingTo(this.holds, workload, endOf(workload, now))
    const all = { holds, reservations: this.#calendar.against(workload) }
    const capacities = parts.map(({ shape }) => this.#view.capacity(shape).of)
    // Holds on nodes that are full anyway are not the cause.
    const inWay = this.#where(all, (index) => capacities.some((of) => of[index]))
    const named = inWay.holds.length || inWay.reservations.length ? inWay : all
    return { ...verdicts.held(named, now), from: Math.max(...beginsOf(all)) - now }
  }

  /** Returns the holds and reservations that keep a task off a node. Empty if enough other capacity is free. */
  reasonsOn(workload: Workload, shape: Shape, nodeCap: NodeCapacity, now: number): StoredReason[] {
    const end = endOf(workload, now)
    const bound = this.boundsFor(workload, end).get(nodeCap.index)
    if (!bound || this.#view.capacityWithin(shape, nodeCap, bound) > 0) return []
    const all = {
      holds: applyingTo(this.holds, workload, end),
      reservations: this.#calendar.against(workload),
    }
    return heldReasons(
      this.#where(all, (index) => index === nodeCap.index),
      now,
    )
  }

  /** Returns the holds and reservations that cover a matching node. */
  #where({ holds, reservations }: Blockers, isMeant: (nodeCap: number) => boolean): Blockers {
    return {
      holds: holds.filter(
        ({ remaining, promised }) =>
          promised?.keys().some(({ index }) => isMeant(index)) ?? remaining.keys().some(isMeant),
      ),
      reservations: reservations.filter(({ nodes }) =>
        nodes.some((node) => isMeant(this.#view.nodeCap(node)?.index ?? -1)),
      ),
    }
  }

  /** Exempts workloads without GPUs from the backfill holds at index `from` and later. */
  openToOthers(from: number): void {
    for (const [at, hold] of this.holds.entries())
      if (at >= from && hold.kind === 'ahead')
        this.holds[at] = { ...hold, isFor: (workload) => hold.isFor(workload) || !hasGpus(workload) }
    this.#bounds.clear()
  }

  /** Returns a cache key with one bit per hold, which is set if the hold applies to a workload ending at `end`. */
  #against(workload: Workload, end: number): string {
    let against = ''
    let digits = 1
    for (const hold of this.holds) {
      digits = 2 * digits + (end > hold.at && !hold.isFor(workload) ? 1 : 0)
      if (digits < 2 ** 29) continue
      against += `${digits} `
      digits = 1
    }
    return `${against}${digits}`
  }
}
