import type { FullBackup } from '../../../contract/cluster/backup.ts'
import type { BackupRow } from '../rows/backups.ts'

export type BackupCommand = Pick<BackupRow, 'id'> &
  (
    | ({ type: 'backup.start' } & Pick<BackupRow, 'target' | 'sealed' | 'retain' | 'cron' | 'time_zone'>)
    | { type: 'backup.cancel' }
    | { type: 'backup.progress'; due: string; copied_bytes: number }
    | { type: 'backup.end'; due: string; next_run: string | null; result: FullBackup | { error: string } }
  )
