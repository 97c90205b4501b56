import type { ReservationRow, State, TaskRow } from '../state/state.ts'
import { endOf, isHolder, type Reserved, reservedFor } from '../state/scheduling/reserved.ts'
import type { Workload } from '../state/workloads/queries.ts'
import type { CapacityView } from './capacity-view.ts'
import { ByOwner } from './by-owner.ts'
import { type Bounds, noBounds } from './place.ts'
import type { Bound, NodeCapacity } from './node-capacity.ts'

interface Span {
  readonly row: ReservationRow
  readonly from: number
  readonly to: number
}

/** The result of `reservedFor`, and the number of device allocations at that time, counting each share. */
interface ReservedCapacity {
  readonly reserved: Reserved
  readonly held: number
}

type ReservedByNode = Map<NodeCapacity, ReservedCapacity & { readonly version: number }>

/** The number of nodes evaluated per step. */
const checksPerStep = 16

/** Caches the results of `reservedFor` across passes, while its inputs are unchanged. */
export class CalendarMemory {
  reservations: State['reservations'] | undefined
  /** The next time at which a reservation begins or ends, which invalidates the cache. */
  until = 0
  readonly cached = new Map<string, ReservedByNode>()
  /** A short cache key for each set of reservations. */
  readonly #words = new Map<string, string>()
  /** Keys are never reused, because a running pass may still have an old one. */
  #given = 0

  wordFor(spans: readonly Span[]): string {
    const ids = spans.map(({ row }) => row.id).join(' ')
    let word = this.#words.get(ids)
    if (!word) this.#words.set(ids, (word = String(this.#given++)))
    return word
  }

  forget(): void {
    this.cached.clear()
    this.#words.clear()
  }
}

const noDevices: Bound['without'] = new Set()
const nothing: Bound = { cpu: 0, memory: 0, disk: 0, gpu: 0, without: noDevices }

/**
 * The reservations as one pass sees them. It evaluates the rule of `apply` once for all workloads that the rule treats
 * alike.
 */
export class Calendar {
  readonly #state: State
  readonly #view: CapacityView
  readonly #now: number
  readonly #spans: readonly Span[]
  readonly #memory: CalendarMemory
  readonly #others = new ByOwner((workload) => {
    const spans = this.#spans.filter(({ row }) => !isHolder(row, workload))
    return { spans, signature: this.#memory.wordFor(spans) }
  })

  constructor(state: State, view: CapacityView, memory: CalendarMemory, now: number) {
    this.#state = state
    this.#view = view
    this.#now = now
    this.#spans = [...state.reservations.values()]
      .map((row) => ({ row, from: Date.parse(row.starts_at), to: Date.parse(row.ends_at) }))
      .filter(({ to }) => to > now)
    this.#memory = memory
    if (memory.reservations === state.reservations && now < memory.until) return
    memory.forget()
    memory.reservations = state.reservations
    memory.until = Math.min(...this.#spans.flatMap(({ from, to }) => [from, to]).filter((at) => at > now))
  }

  /** Returns the reservations of others that the workload would overlap if it started at `at`. */
  against(workload: Workload, at = this.#now): ReservationRow[] {
    if (!this.#spans.length) return []
    const until = endOf(workload, at)
    return this.#others
      .of(workload)
      .spans.filter(({ from, to }) => from < until && to > at)
      .map(({ row }) => row)
  }

  /** Fills the cache for `boundsFor` in steps, because it is empty on a new leader. */
  *prepare(workload: Workload): Generator<void, void, void> {
    if (this.#memory.cached.has(this.key(workload))) return
    const known = this.#knownTo(workload)
    let checks = 0
    for (const node of nodesOf(this.against(workload))) {
      const nodeCap = this.#view.nodeCap(node)
      if (nodeCap) this.#reservedOn(nodeCap, workload, known)
      if (++checks % checksPerStep === 0) yield
    }
  }

  /** Returns the capacity that the workload may use on each reserved node. */
  boundsFor(workload: Workload): Bounds {
    const against = this.against(workload)
    if (!against.length) return noBounds
    const bounds = new Map<number, Bound>()
    const known = this.#knownTo(workload)
    for (const { nodes } of against)
      for (const node of nodes) {
        const nodeCap = this.#view.nodeCap(node)
        if (nodeCap) bounds.set(nodeCap.index, beside(nodeCap, this.#reservedOn(nodeCap, workload, known)))
      }
    return bounds
  }

  /** Returns the cache key for `boundsFor`. */
  key(workload: Workload): string {
    if (!this.#spans.length) return ''
    const until = endOf(workload, this.#now)
    const { spans, signature } = this.#others.of(workload)
    // A longer run overlaps a superset of the reservations, so their count identifies the set.
    let count = 0
    for (const { from } of spans) if (from < until) count++
    return `${count} ${signature}`
  }

  /** Returns a key for the reservations that the workload may not use, regardless of its time limit. */
  signature(workload: Workload): string {
    return this.#others.of(workload).signature
  }

  /** Returns the sorted end times of the reservations that the workload may not use. */
  endsAgainst(workload: Workload): number[] {
    return this.#others
      .of(workload)
      .spans.map(({ to }) => to)
      .toSorted((a, b) => a - b)
  }

  /** A fast, conservative version of `boundsAt` that excludes reserved nodes entirely. */
  awayFrom(workload: Workload, at: number): Bounds {
    const bounds = new Map<number, Bound>()
    for (const { nodes } of this.against(workload, at))
      for (const node of nodes) {
        const nodeCap = this.#view.nodeCap(node)
        if (nodeCap) bounds.set(nodeCap.index, nothing)
      }
    return bounds
  }

  /** Like `boundsFor`, for a start at `at` after the tasks in `ended` have finished. */
  boundsAt(workload: Workload, at: number, ended: ReadonlySet<string>): Bounds {
    const bounds = new Map<number, Bound>()
    for (const node of nodesOf(this.against(workload, at))) {
      const nodeCap = this.#view.nodeCap(node)
      if (!nodeCap) continue
      const staying = [...nodeCap.occupants.values()].filter(({ id }) => !ended.has(id))
      bounds.set(nodeCap.index, beside(nodeCap, this.#ask(workload, nodeCap, at, staying)))
    }
    return bounds
  }

  #knownTo(workload: Workload): ReservedByNode {
    const key = this.key(workload)
    let known = this.#memory.cached.get(key)
    if (!known) this.#memory.cached.set(key, (known = new Map() as ReservedByNode))
    return known
  }

  #reservedOn(nodeCap: NodeCapacity, workload: Workload, known: ReservedByNode): ReservedCapacity {
    const before = known.get(nodeCap)
    if (before?.version === nodeCap.version) return before
    const answer = this.#ask(workload, nodeCap, this.#now, [...nodeCap.occupants.values()])
    const cached = { ...answer, version: nodeCap.version }
    known.set(nodeCap, cached)
    return cached
  }

  #ask(
    workload: Workload,
    nodeCap: NodeCapacity,
    at: number,
    occupants: readonly TaskRow[],
  ): ReservedCapacity {
    const held = occupants.reduce((sum, task) => sum + task.gpus.length, 0)
    return { reserved: reservedFor(this.#state, workload, nodeCap.row, at, occupants), held }
  }
}

const nodesOf = (rows: readonly ReservationRow[]): Set<string> => new Set(rows.flatMap(({ nodes }) => nodes))

/** Returns a node's bound after subtracting this pass's placements, which `reservedFor` does not see. */
function beside(nodeCap: NodeCapacity, { reserved: { whole, gpus }, held }: ReservedCapacity): Bound {
  if (whole) return nothing
  // A share of an occupied device counts too, because the device may belong to a reservation's holder.
  const placed = nodeCap.devices.reduce((sum, device) => sum + device.occupants, -held)
  // A partial reservation covers only GPUs.
  return { cpu: Infinity, memory: Infinity, disk: Infinity, gpu: gpus - placed, without: noDevices }
}
