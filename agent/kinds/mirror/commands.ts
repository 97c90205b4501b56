import type { MirrorMiss } from '../../../contract/mirror/mirror.ts'
import type { MirrorImportRow } from '../../state/images/rows.ts'

/** `filled` has the IDs of the misses that the command makes obsolete. */
export type MirrorCommand =
  | {
      type: 'mirror.import'
      row: Omit<MirrorImportRow, 'resource_version' | 'created_at'>
      filled: readonly string[]
    }
  | { type: 'mirror.approve'; id: string; approved: boolean; filled: readonly string[] }
  | { type: 'mirror.delete'; id: string }
  | { type: 'mirror.miss'; owner: string; misses: readonly Omit<MirrorMiss, 'owner' | 'time'>[] }
  | { type: 'mirror.dismiss'; ids: readonly string[] }
