import type { ReservationRow, State, TaskRow } from '../state/state.ts'
import { endOf, isHolder, type Reserved, reservedFor } from '../state/rules/reserved.ts'
import type { Workload } from '../state/workloads.ts'
import type { CapacityView } from './capacity-view.ts'
import { ByOwner } from './by-owner.ts'
import { type Bounds, noBounds } from './place.ts'
import type { Bound, NodeCapacity } from './node-capacity.ts'

interface Span {
  readonly row: ReservationRow
  readonly from: number
  readonly to: number
}

/** What the rule keeps of a node, and how often its devices were held when it was asked: shared ones by several. */
interface ReservedCapacity {
  readonly reserved: Reserved
  readonly held: number
}

type ReservedByNode = Map<NodeCapacity, ReservedCapacity & { readonly version: number }>

/** Nodes of which the rule is asked between two steps. */
const askedAtOnce = 16

/** Caches the results of `reservedFor` across passes, while its inputs are unchanged. */
export class CalendarMemory {
  reservations: State['reservations'] | undefined
  /** No reservation begins or ends before. */
  until = 0
  readonly cached = new Map<string, ReservedByNode>()
  /** A short word for each set of reservations that somebody is not a holder of. */
  readonly #words = new Map<string, string>()
  /** None is given twice: a pass that is under way may still know an old one. */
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

  /** Reservations of others that the workload would run into, did it begin at `at`. */
  against(workload: Workload, at = this.#now): ReservationRow[] {
    if (!this.#spans.length) return []
    const until = endOf(workload, at)
    return this.#others
      .of(workload)
      .spans.filter(({ from, to }) => from < until && to > at)
      .map(({ row }) => row)
  }

  /** Asks the rule of some nodes at a time what `boundsFor` will need: a new leader knows of none yet. */
  *prepare(workload: Workload): Generator<void, void, void> {
    if (this.#memory.cached.has(this.key(workload))) return
    const known = this.#knownTo(workload)
    let asked = 0
    for (const node of nodesOf(this.against(workload))) {
      const nodeCap = this.#view.nodeCap(node)
      if (nodeCap) this.#reservedOn(nodeCap, workload, known)
      if (++asked % askedAtOnce === 0) yield
    }
  }

  /** What it may use beside them of each node that is in one. */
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

  /** Equal for those whose `boundsFor` are equal. */
  key(workload: Workload): string {
    if (!this.#spans.length) return ''
    const until = endOf(workload, this.#now)
    const { spans, signature } = this.#others.of(workload)
    // Whoever runs longer runs into the same ones and more: how many says which.
    let count = 0
    for (const { from } of spans) if (from < until) count++
    return `${count} ${signature}`
  }

  /** Equal for those from whom the same is kept, whenever they end. */
  signature(workload: Workload): string {
    return this.#others.of(workload).signature
  }

  /** When something that is kept from the workload is no longer, in order. */
  endsAgainst(workload: Workload): number[] {
    return this.#others
      .of(workload)
      .spans.map(({ to }) => to)
      .toSorted((a, b) => a - b)
  }

  /** What it may use at a later time of nodes that are in no reservation then: quick to tell. */
  awayFrom(workload: Workload, at: number): Bounds {
    const bounds = new Map<number, Bound>()
    for (const { nodes } of this.against(workload, at))
      for (const node of nodes) {
        const nodeCap = this.#view.nodeCap(node)
        if (nodeCap) bounds.set(nodeCap.index, nothing)
      }
    return bounds
  }

  /** What it may use at a later time, when what `ended` names is gone. */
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
    const asked = this.#ask(workload, nodeCap, this.#now, [...nodeCap.occupants.values()])
    const cached = { ...asked, version: nodeCap.version }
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

/** What was placed in this pass counts too: the rule knows only of what runs. */
function beside(nodeCap: NodeCapacity, { reserved: { whole, gpus }, held }: ReservedCapacity): Bound {
  if (whole) return nothing
  // A share of a device that somebody had counts as well: it may be a holder's, who is then left with less.
  const placed = nodeCap.devices.reduce((sum, device) => sum + device.occupants, -held)
  // Only devices are reserved of a node that is not as a whole.
  return { cpu: Infinity, memory: Infinity, disk: Infinity, gpu: gpus - placed, without: noDevices }
}
