import { z } from 'zod'
import { limits } from '../api/limits.ts'
import { ProblemError } from '../api/problem.ts'
import { DataUrl } from '../data/url.ts'
import { line } from '../grammar/text.ts'
import { CronExpression } from '../kinds/schedule.ts'
import { shortestPassphrase } from './passphrase.ts'

export const defaultRetainedBackups = 7

export const BackupJobInput = z
  .strictObject({
    url: DataUrl.describe('A directory on a storage, such as s3://BUCKET/backups.'),
    storage: line(200).optional().describe('The storage to use, if the URL matches several.'),
    passphrase: z.string().min(shortestPassphrase).max(1000),
    retain: z.int().min(1).max(limits.retainedBackups).default(defaultRetainedBackups),
    cron: CronExpression.optional(),
    time_zone: line(64).default('UTC'),
  })
  .meta({ id: 'BackupJobInput' })
export type BackupJobInput = z.output<typeof BackupJobInput>

const FullBackup = z.object({
  name: z.string(),
  bytes: z.int().describe('Size of the stored data in the backup.'),
  new_bytes: z.int().describe('The part of it that had to be copied.'),
})
export type FullBackup = z.output<typeof FullBackup>

/** Full backups that the leader writes to a storage. */
export const BackupJob = z
  .object({
    id: z
      .string()
      .regex(/^(manual|scheduled(-\d{1,4})?)$/, 'expected manual, scheduled or scheduled-N')
      .describe('`manual`, `scheduled`, or `scheduled-N` for further schedules.'),
    url: z.string(),
    retain: z.int(),
    cron: z.string().nullable(),
    time_zone: z.string(),
    next_run: z.string().nullable().describe('Stays in the past until that backup has ended.'),
    copied_bytes: z.int().nullable().describe('Progress of the running backup.'),
    last_success: FullBackup.extend({ at: z.string() }).nullable(),
    error: z.string().nullable().describe('Why the last backup failed.'),
  })
  .meta({ id: 'BackupJob' })
export type BackupJob = z.output<typeof BackupJob>

/** A blob, log or usage stream that a full backup lists. */
export const BackupFile = z.strictObject({
  sha256: z.string().regex(/^[0-9a-f]{64}$/),
  holders: z
    .array(z.string().regex(/^node-\d+$/))
    .max(1000)
    .readonly(),
  stream: z.strictObject({ task: line(200), attempt: z.int(), kind: z.enum(['log', 'metrics']) }).optional(),
})
export type BackupFile = z.output<typeof BackupFile>

/** The error for data that is still listed, but that no node has. */
export const missingData = (
  what: string,
  remedy: string,
  code: 'not_found' | 'invalid_spec' = 'invalid_spec',
) =>
  new ProblemError(code, `${what} is missing: its nodes were lost, and no backup restored it.`, {
    hint: remedy,
  })
