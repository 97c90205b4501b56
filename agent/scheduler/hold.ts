import type { Bound, NodeCapacity } from './node-capacity.ts'
import type { Workload } from '../state/workloads/queries.ts'

/** The capacity on each node that preemption frees for a workload. */
export type Promised = Map<NodeCapacity, Bound>

/** Capacity that is held for a workload from some time on. */
export interface Hold {
  readonly owner: Workload
  readonly kind: 'ahead' | 'nominated'
  /** When the hold begins, in ms. Workloads that end by then may backfill. */
  readonly at: number
  /** False if the start depends on a task without a time limit. */
  readonly certain: boolean
  readonly isFor: (workload: Workload) => boolean
  /** The capacity that others may use after `at`, by node index. Placements reduce it. */
  readonly remaining: Map<number, Bound>
  /** Replaces `remaining` if the capacity is freed by preemption. */
  readonly promised?: Promised
}
