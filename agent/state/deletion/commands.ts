import type { RetentionChange, WorkloadDataKind } from '../../../contract/cluster/retention.ts'
import type { StoredOutput } from '../state.ts'

/** Names one of the trees of a task. */
export interface OutputSlot {
  readonly workload: string
  readonly task: string
  /** Null for the attempt whose outputs users see. */
  readonly attempt: number | null
  /** The tree is the sync before that attempt's outputs. */
  readonly isPrevious: boolean
}

/** Replaces a tree, unless its content or its holders no longer equal `from`. */
export interface OutputChange {
  readonly slot: OutputSlot
  readonly from: Pick<StoredOutput, 'sha256' | 'holders'>
  readonly to: StoredOutput
}

/** `id` is the experiment, sweep or pipeline that the user has named. */
export type OutputDeletionCommand =
  | {
      type: 'workload.delete_outputs'
      id: string
      /** The `removed` trees go to the trash. */
      changes: readonly (OutputChange & { readonly removed?: StoredOutput })[]
      /** The changed workloads and their ancestors. */
      lineage: readonly string[]
      /** The patterns, shortened for display. */
      paths: string
      force: boolean
      /** The other pipelines and sweeps that would read these outputs later. They fail. */
      flows?: readonly string[]
      /** The jobs that read only files that stay. They neither block nor fail. */
      unaffected?: readonly string[]
    }
  | {
      type: 'workload.restore_outputs'
      id: string
      entry: string
      /** The `resource_version` of the entry, which a repair changes. */
      version: number
      changes: readonly OutputChange[]
    }

/** Commands for retention, and for releasing uploads. */
export type DeletionCommand =
  /** Stops charging a user for uploads. `heir` is another user whose workload, possibly archived, uses the upload. */
  | { type: 'blobs.release'; user: string; uploads: readonly { sha256: string; heir: string | null }[] }
  | { type: 'retention.set'; change: RetentionChange }
  /** `lineage` has the IDs of the workload's ancestors, which may be archived. */
  | { type: 'workload.expire'; id: string; kind: WorkloadDataKind; lineage: readonly string[] }
