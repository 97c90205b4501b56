import { gpuLabel, overlapMs, type Period } from '../../../state/quotas/gpu-allocations.ts'
import type { NodeRow, State } from '../../../state/state.ts'
import type { ShownAllocation } from './allocations.ts'
import { BarRow } from './bars.ts'

/** The columns of all rows together. This bounds the size of a response. */
const maxCells = 16_000
const maxColumns = 400

/** A node, a removed node or a compute cluster. */
export interface Place {
  readonly name: string
  readonly node?: NodeRow
  readonly isCompute?: boolean
  /** By UUID. */
  readonly gpus: Map<string, { readonly label: string; readonly row: BarRow }>
}

/** Sorts the attempts of a period into one row per GPU, and sums their time. */
export class Grid {
  /** The GPU time in ms, by user. */
  readonly usage = new Map<string | null, number>()
  readonly #places = new Map<string, Place>()
  readonly #nodes: State['nodes']
  readonly #period: Period
  readonly #columns: number

  constructor({ nodes }: State, period: Period) {
    this.#nodes = nodes
    this.#period = period
    const rows = nodes.reduce((sum, node) => sum + devicesOf(node).length, 0)
    this.#columns = Math.min(maxColumns, Math.ceil(maxCells / rows))
    for (const node of nodes.values()) {
      const place: Place = { name: node.name, node, gpus: new Map() }
      this.#places.set(node.name, place)
      for (const gpu of devicesOf(node)) this.#rowOf(place, gpu.uuid, gpuLabel(gpu))
    }
  }

  /** Adds an attempt to the rows of its GPUs, unless it lies outside the period. */
  add(one: ShownAllocation, user: string | null): void {
    const end = one.state === 'running' ? Math.max(one.end, one.limit ?? Infinity) : one.end
    if (end <= this.#period.start || one.start >= this.#period.end) return
    const gpuMs = one.count * overlapMs(one, this.#period)
    if (gpuMs) this.usage.set(user, (this.usage.get(user) ?? 0) + gpuMs)
    const place = this.#placeOf(one)
    const gpus = one.gpus.length ? one.gpus : [['', ''] as const]
    for (const [uuid, label] of gpus) this.#rowOf(place, uuid, label).add(one, user, gpuMs / gpus.length)
  }

  /** Returns the places that have GPUs, with the present nodes first. */
  places(): Place[] {
    return [...this.#places.values()]
      .filter(({ gpus }) => gpus.size)
      .sort((a, b) => Number(!a.node) - Number(!b.node) || naturalOrder(a.name, b.name))
  }

  /** A host gets a new ID when it rejoins or is recovered, so places go by name. */
  #placeOf({ node, place: recorded }: ShownAllocation): Place {
    const name = this.#nodes.get(node ?? '')?.name ?? recorded
    const key = node ? name : `compute:${name}`
    let place = this.#places.get(key)
    if (!place) this.#places.set(key, (place = { name, isCompute: !node, gpus: new Map() }))
    return place
  }

  #rowOf({ gpus }: Place, uuid: string, label: string): BarRow {
    let gpu = gpus.get(uuid)
    if (!gpu) gpus.set(uuid, (gpu = { label, row: new BarRow(this.#period, this.#columns) }))
    return gpu.row
  }
}

/** Sorts gpu-2 before gpu-10. */
export const naturalOrder = (a: string, b: string): number => a.localeCompare(b, 'en', { numeric: true })

const devicesOf = ({ inventory }: NodeRow) => (inventory?.gpus ?? []).filter(({ mig_mode }) => !mig_mode)
