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
