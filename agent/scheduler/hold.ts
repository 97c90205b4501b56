import type { Bound, NodeCapacity } from './node-capacity.ts'
import type { Workload } from '../state/workloads.ts'

/** The capacity on each node that preemption frees for a workload. */
export type Promised = Map<NodeCapacity, Bound>

/** Capacity that is held for a workload from some time on. */
export interface Hold {
  /** It is kept for this one. */
  readonly owner: Workload
  readonly kind: 'ahead' | 'nominated'
  /** From when, ms: whoever is gone by then may use the room until then. */
  readonly at: number
  /** Known from time limits; otherwise something before it has none. */
  readonly certain: boolean
  readonly isFor: (workload: Workload) => boolean
  /** By the node's index: what may be used of it beyond that time. Grows smaller as others take of it. */
  readonly remaining: Map<number, Bound>
  /** Instead, where others leave for it. */
  readonly promised?: Promised
}
