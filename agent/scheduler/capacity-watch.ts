import type { CapacityView } from './capacity-view.ts'
import type { Gang } from './gang.ts'
import type { Bounds } from './place.ts'
import type { NodeCapacity } from './node-capacity.ts'

/** An incremental `hasRoom` for one gang while nodes change one at a time. */
export class CapacityWatch {
  readonly #view: CapacityView
  readonly #gang: Gang
  readonly #bounds: Bounds
  /** For each bounded node, how many fewer tasks of each part fit because of the bound. */
  readonly #short = new Map<number, number[]>()
  readonly #sums: number[]

  constructor(view: CapacityView, gang: Gang, bounds: Bounds) {
    this.#view = view
    this.#gang = gang
    this.#bounds = bounds
    this.#sums = gang.parts.map(() => 0)
    const capacities = gang.parts.map(({ shape }) => view.capacity(shape).of)
    bounds.forEach((_, index) => {
      // A bound has no effect on a full node.
      const nodeCap = capacities.some((of) => of[index]) ? view.nodeCaps[index] : undefined
      if (nodeCap) this.changed(nodeCap)
    })
  }

  changed(nodeCap: NodeCapacity): void {
    const bound = this.#bounds.get(nodeCap.index)
    if (!bound) return
    const before = this.#short.get(nodeCap.index)
    const now = this.#gang.parts.map(({ shape }) => {
      const most = this.#view.capacity(shape).of[nodeCap.index] ?? 0
      return most - this.#view.capacityWithin(shape, nodeCap, bound)
    })
    this.#short.set(nodeCap.index, now)
    for (const [part, short] of now.entries())
      this.#sums[part] = (this.#sums[part] ?? 0) + short - (before?.[part] ?? 0)
  }

  hasRoom(): boolean {
    return this.#gang.parts.every(
      ({ shape, tasks }, part) => this.#view.capacity(shape).total - (this.#sums[part] ?? 0) >= tasks.length,
    )
  }
}
