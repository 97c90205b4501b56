import type { Archived } from '../state.ts'

/** Replaces the holders of a stored item, unless they no longer equal `from`. */
export interface HolderChange {
  readonly source: 'task' | 'upload' | 'image' | 'model' | 'volume' | 'trash'
  readonly id: string
  readonly sha256: string
  /** Set for a stream. */
  readonly key?: { readonly attempt: number; readonly kind: 'log' | 'metrics' }
  readonly from: readonly string[]
  readonly to: readonly string[]
}

export type HoldersCommand =
  | { type: 'holders.update'; changes: readonly HolderChange[] }
  /** Rules cannot read the archive, so the command has the records as of the entry `read_at`. */
  | {
      type: 'holders.update_archived'
      changes: readonly HolderChange[]
      records: readonly Archived[]
      read_at: number
    }
  | { type: 'node.damaged'; node: string; sha256: string; damaged: boolean }
