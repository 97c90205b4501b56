import type { Take } from './capacity-view.ts'
import { type Bounds, less, noBounds } from './place.ts'
import type { ReservationRow } from '../state/state.ts'
import type { Workload } from '../state/workloads/queries.ts'
import type { Leaving } from './leaving.ts'
import { besideNominated } from './nominations.ts'
import type { Hold } from './hold.ts'
import type { Bound, NodeCapacity } from './node-capacity.ts'

/** The holds and reservations that keep a workload from using free capacity. */
export interface Blockers {
  readonly holds: readonly Hold[]
  readonly reservations: readonly ReservationRow[]
}

/** Returns the time at which each hold and reservation begins, in ms. */
export const beginsOf = ({ holds, reservations }: Blockers): number[] => [
  ...holds.map(({ at }) => at),
  ...reservations.map(({ starts_at }) => Date.parse(starts_at)),
]

export const applyingTo = (holds: readonly Hold[], workload: Workload, end: number): Hold[] =>
  holds.filter((hold) => end > hold.at && !hold.isFor(workload))

/** Returns, for each node, what the holds leave for a workload that ends at `end`. */
export function boundsFor(holds: readonly Hold[], workload: Workload, end: number, leaving: Leaving): Bounds {
  const applying = applyingTo(holds, workload, end)
  const [first, ...others] = applying
  if (!first) return noBounds
  if (!others.length && !first.promised) return first.remaining
  const bounds = besideNominated(applying, leaving)
  for (const { remaining } of applying) narrow(bounds, remaining)
  return bounds
}

/** Like `boundsFor`, for one node during the search for victims. `besides` has additional bounds. */
function boundOn(
  nodeCap: NodeCapacity,
  holds: readonly Hold[],
  leaving: Leaving,
  besides: Bounds,
): Bound | undefined {
  const promised = holds.flatMap((hold) => {
    const here = hold.promised?.get(nodeCap)
    return here ? { promised: new Map([[nodeCap, here]]) } : []
  })
  const bounds = besideNominated(promised, leaving)
  for (const { remaining } of [...holds, { remaining: besides }]) {
    const bound = remaining.get(nodeCap.index)
    if (bound) narrow(bounds, new Map([[nodeCap.index, bound]]))
  }
  return bounds.get(nodeCap.index)
}

/**
 * Returns what a workload without an end may use: `beyond` given the holds, and `bounds` given the reservations too.
 * `boundNow` recomputes the latter for one node while victims are tried.
 */
export function lastingBounds(
  holds: readonly Hold[],
  workload: Workload,
  leaving: Leaving,
  reserved: Bounds,
) {
  const beyond = boundsFor(holds, workload, Infinity, leaving)
  const applying = applyingTo(holds, workload, Infinity)
  const boundNow = (nodeCap: NodeCapacity) => boundOn(nodeCap, applying, leaving, reserved)
  return { beyond, bounds: within(beyond, reserved), boundNow }
}

/** Returns the intersection of two bounds. */
export function within(a: Bounds, b: Bounds): Bounds {
  if (!a.size || !b.size) return a.size ? a : b
  const bounds = new Map(a)
  narrow(bounds, b)
  return bounds
}

function narrow(bounds: Map<number, Bound>, by: Bounds): void {
  by.forEach((bound, index) => {
    const other = bounds.get(index)
    bounds.set(index, other ? both(other, bound) : bound)
  })
}

const both = (a: Bound, b: Bound): Bound => ({
  cpu: Math.min(a.cpu, b.cpu),
  memory: Math.min(a.memory, b.memory),
  disk: Math.min(a.disk, b.disk),
  gpu: Math.min(a.gpu, b.gpu),
  without:
    a.without.size && b.without.size
      ? new Set([...a.without, ...b.without])
      : (a.without.size ? a : b).without,
})

/** Subtracts a placement from the spare capacity of the holds that it overlaps in time. */
export function charge(
  holds: readonly Hold[],
  workload: Workload,
  end: number,
  takes: readonly Take[],
): void {
  for (const hold of holds) {
    // The nominee is placed, so its capacity no longer needs to be held.
    if (hold.owner.id === workload.id) hold.promised?.clear()
    // A higher priority may take held capacity, which also reduces the spare capacity for others.
    if (end <= hold.at || hold.owner.id === workload.id) continue
    for (const take of takes) {
      const bound = hold.remaining.get(take.nodeCap.index)
      if (bound) hold.remaining.set(take.nodeCap.index, less(bound, take))
    }
  }
}
