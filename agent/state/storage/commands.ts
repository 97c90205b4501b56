import type { FullBackup } from '../../../contract/cluster/backup.ts'
import type { OutputTarget, StorageParts } from '../nodes/rows.ts'
import type { Archived, BlobRow } from '../state.ts'
import type { SourceOutputs } from '../workloads/rows.ts'
import type { BackupRow } from './rows.ts'

export type BackupCommand =
  | { type: 'backup.downloaded' }
  | (Pick<BackupRow, 'id'> &
      (
        | ({ type: 'backup.start' } & Pick<BackupRow, 'target' | 'sealed' | 'retain' | 'cron' | 'time_zone'>)
        | { type: 'backup.cancel' }
        | { type: 'backup.progress'; due: string; copied_bytes: number }
        | { type: 'backup.end'; due: string; next_run: string | null; result: FullBackup | { error: string } }
      ))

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

export type OutputStorageCommand =
  | { type: 'outputs.storage'; target: Omit<OutputTarget, 'state'> | null }
  /** A log or a tree of a task is complete on the target with this position. */
  | { type: 'task.moved'; task: string; sha256: string; target: number }

/** Commands that record uploads, and how much users and teams store. */
export type StorageCommand =
  /** `by`: who uploaded it. */
  | {
      type: 'blob.create'
      sha256: string
      bytes: number
      holders: readonly string[]
      by?: string
      tree?: BlobRow['tree']
      fingerprint?: string
      /** The bytes of a tree with `from_outputs` that the user already pays for. */
      paid?: number
      /** The outputs that a tree with `from_outputs` was taken from. */
      outputs?: SourceOutputs
    }
  /** Deletes the uploads that are unreferenced and were not used since `unused_since`. */
  | { type: 'blobs.forget'; sha256s: readonly string[]; unused_since: string }
  | { type: 'teams.storage'; usage: readonly (readonly [team: string, bytes: number, trash?: number])[] }
  /** Records a measurement, unless a later one is known. */
  | { type: 'user.storage'; user: string; corrections: StorageParts; read_at: number }
