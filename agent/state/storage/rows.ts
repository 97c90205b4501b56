import type { BackupJob } from '../../../contract/cluster/backup.ts'
import type { OutputTarget } from '../nodes/rows.ts'
import type { Versioned } from '../core/versioned.ts'

/** The key is the job's ID. */
export interface BackupRow extends Versioned, Readonly<Omit<BackupJob, 'url'>> {
  readonly target: Omit<OutputTarget, 'state'>
  /** The encrypted passphrase, for as long as a backup is planned. */
  readonly sealed: string | null
}
