import type { RetentionChange, WorkloadDataKind } from '../../../contract/cluster/retention.ts'
import type { ContainerPolicy } from '../../../contract/index.ts'
import type { PathStatus, StorageParts } from '../rows/cluster.ts'

export type PolicyCommand =
  /** Sets the container policy, which controls host access by containers. */
  | { type: 'policy.set'; policy: ContainerPolicy }
  /** Updates the status of host paths on a node. Null removes a path. */
  | { type: 'node.paths'; node: string; changes: Readonly<Record<string, PathStatus | null>> }
  /** Replaces the list of datasets in a node's cache. */
  | { type: 'node.upcoming'; node: string; tasks: readonly string[] }
  | { type: 'node.datasets'; node: string; datasets: readonly string[] }
  /** Limits background transfers, in bytes per second. */
  | { type: 'bandwidth.set'; background: number | null }
  | { type: 'retention.set'; change: RetentionChange }
  /** `lineage` has the IDs of the workload's ancestors, which may be archived. */
  | { type: 'workload.expire'; id: string; kind: WorkloadDataKind; lineage: readonly string[] }
  | { type: 'teams.storage'; usage: readonly (readonly [team: string, bytes: number, trash?: number])[] }
  /** Records a measurement, unless a later one is known. */
  | { type: 'user.storage'; user: string; corrections: StorageParts; read_at: number }
