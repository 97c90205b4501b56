import type { Take } from './capacity-view.ts'
import { type Bounds, less, noBounds } from './place.ts'
import type { ReservationRow } from '../state/state.ts'
import type { Workload } from '../state/workloads.ts'
import type { Leaving } from './leaving.ts'
import { besideNominated } from './nominations.ts'
import type { Hold } from './hold.ts'
import type { Bound, NodeCapacity } from './node-capacity.ts'

/** All that keeps room from somebody. */
export interface Keepers {
  readonly holds: readonly Hold[]
  readonly reservations: readonly ReservationRow[]
}

/** From when each of them needs its room, ms. */
export const beginsOf = ({ holds, reservations }: Keepers): number[] => [
  ...holds.map(({ at }) => at),
  ...reservations.map(({ starts_at }) => Date.parse(starts_at)),
]

export const applyingTo = (holds: readonly Hold[], workload: Workload, end: number): Hold[] =>
  holds.filter((hold) => end > hold.at && !hold.isFor(workload))

/** What is left for a workload that ends at `end`, site by site. */
export function boundsFor(holds: readonly Hold[], workload: Workload, end: number, leaving: Leaving): Bounds {
  const applying = applyingTo(holds, workload, end)
  const [first, ...others] = applying
  if (!first) return noBounds
  if (!others.length && !first.promised) return first.kept
  const bounds = besideNominated(applying, leaving)
  for (const { kept } of applying) narrow(bounds, kept)
  return bounds
}

/** The same for one site, as it stands while somebody is tried without others on it. `besides`: what else limits it. */
function boundOn(
  site: NodeCapacity,
  holds: readonly Hold[],
  leaving: Leaving,
  besides: Bounds,
): Bound | undefined {
  const promised = holds.flatMap((hold) => {
    const here = hold.promised?.get(site)
    return here ? { promised: new Map([[site, here]]) } : []
  })
  const bounds = besideNominated(promised, leaving)
  for (const { kept } of [...holds, { kept: besides }]) {
    const bound = kept.get(site.index)
    if (bound) narrow(bounds, new Map([[site.index, bound]]))
  }
  return bounds.get(site.index)
}

/**
 * What a workload without an end may have beside `holds`: `beyond`, and `bounds` within what is `reserved` too.
 * `boundNow` is the latter for one site, as it stands while others are tried without.
 */
export function lastingBounds(
  holds: readonly Hold[],
  workload: Workload,
  leaving: Leaving,
  reserved: Bounds,
) {
  const beyond = boundsFor(holds, workload, Infinity, leaving)
  const applying = applyingTo(holds, workload, Infinity)
  const boundNow = (site: NodeCapacity) => boundOn(site, applying, leaving, reserved)
  return { beyond, bounds: within(beyond, reserved), boundNow }
}

/** What both allow. */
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

/** What was placed beyond the time of a hold is no longer to spare for others. */
export function charge(
  holds: readonly Hold[],
  workload: Workload,
  end: number,
  takes: readonly Take[],
): void {
  for (const hold of holds) {
    // It has come: nobody waits for it any more.
    if (hold.owner.id === workload.id) hold.promised?.clear()
    // A higher class may take what is kept for somebody: what others may use beside it is less then, too.
    if (end <= hold.at || hold.owner.id === workload.id) continue
    for (const take of takes) {
      const bound = hold.kept.get(take.site.index)
      if (bound) hold.kept.set(take.site.index, less(bound, take))
    }
  }
}
