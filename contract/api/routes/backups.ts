import { z } from 'zod'
import { BackupFile, BackupJob, BackupJobInput } from '../../cluster/backup.ts'
import { consistency, type Route } from '../route.ts'

// prettier-ignore
export const backupRoutes = {
  'backups.get': { method: 'GET', path: '/cluster/backups', summary: 'Get the status of scheduled and manual backups to a storage', access: 'cluster:admin', query: z.object(consistency), status: 200, reply: z.object({ jobs: z.array(BackupJob) }), problems: [] },
  'backups.start': { method: 'POST', path: '/cluster/backups', summary: 'Start a full backup to a storage; with `cron`, also set the schedule of this destination', access: 'cluster:admin', body: BackupJobInput, status: 200, reply: BackupJob, problems: ['invalid_spec', 'not_found', 'source_failed', 'conflict', 'outcome_unknown'] },
  'backups.run': { method: 'POST', path: '/cluster/backups/run', summary: 'Start a scheduled backup now', access: 'cluster:admin', query: z.object({ id: BackupJob.shape.id.default('scheduled') }), status: 200, reply: BackupJob, problems: ['not_found', 'outcome_unknown'] },
  'backups.cancel': { method: 'DELETE', path: '/cluster/backups', summary: 'Remove a schedule, or cancel the manual backup', access: 'cluster:admin', query: z.object({ id: BackupJob.shape.id.default('manual') }), status: 204, problems: ['outcome_unknown'] },
  'backups.file': { method: 'POST', path: '/cluster/backup/file', summary: 'Download a file that a full backup lists', access: 'cluster:admin', body: BackupFile, status: 200, stream: 'bytes', problems: ['not_found', 'node_unreachable'] },
} as const satisfies Record<string, Route>
