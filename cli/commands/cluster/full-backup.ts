import type { Command } from 'commander'
import path from 'node:path'
import { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { Client } from '../../../contract/api/client.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import type { BackupJob, FullBackup } from '../../../contract/cluster/backup.ts'
import { parseDataUrl } from '../../../contract/data/url.ts'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { readInputText } from '../../input-file.ts'
import type { BackupReadOptions } from '../../agent-module.ts'
import { UsageError } from '../../failure.ts'
import { credentialsOf, type LoginOptions } from '../data/storage.ts'
import { print } from '../../output/print.ts'
import { ProgressLine } from '../../output/progress.ts'
import { plain, properties } from '../../output/table.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'

export interface FullOptions extends CommonOptions {
  retain: number
  cron?: string
  timeZone?: string
  storage?: string
}

export const isUrl = (text: string) => /^\w+:\/\//.test(text)

const backupText = ({ name, bytes, new_bytes }: FullBackup) =>
  `${plain(name)} (${formatBytes(bytes)} of data, ${formatBytes(new_bytes)} new)`

export async function takeFullBackup(
  tool: Tool,
  url: string,
  passphrase: string,
  options: FullOptions,
): Promise<void> {
  const { terminal } = tool
  const { retain, cron, timeZone: time_zone, storage } = options
  const progress = new ProgressLine(terminal, 'Backing up')
  const onProgress = (bytes: number) => progress.update(bytes)
  const backup = await connected(tool, options, async ({ client }) => {
    if (isUrl(url)) {
      const job = await client.call('backups.start', {
        body: { url, storage, passphrase, retain, cron, time_zone },
      })
      terminal.err(
        'The backup continues if you interrupt this command. See `submarine cluster backup status`.\n',
      )
      return resultOf(client, job, onProgress)
    }
    const download = (route: 'cluster.backup' | 'backups.file') => async (request: object) => {
      const headers = { 'content-type': 'application/json' }
      const { body } = await client.raw(route, { headers }, JSON.stringify(request))
      return Readable.from((body ?? []) as AsyncIterable<Uint8Array>, { objectMode: false })
    }
    const series = `${(await client.call('cluster.get', {})).id}-manual`
    return (await tool.loadAgent()).backUpToDirectory(
      { directory: path.resolve(terminal.cwd, url), passphrase, series, retain, onProgress },
      { make: download('cluster.backup'), file: download('backups.file') },
    )
  }).finally(() => progress.clear())
  print(terminal, options.output, backup, () => `Created backup ${backupText(backup)}.\n`)
}

async function resultOf(
  client: Client,
  started: BackupJob,
  onProgress: (bytes: number) => void,
): Promise<FullBackup> {
  let job: BackupJob | undefined = started
  while (job?.next_run && job.next_run === started.next_run) {
    onProgress(job.copied_bytes ?? 0)
    await delay(500)
    job = (await client.call('backups.get', {})).jobs.find(({ id }) => id === started.id)
  }
  if (job?.last_success && job.last_success.name !== started.last_success?.name) return job.last_success
  throw new ProblemError('source_failed', job?.error ?? 'The backup was cancelled.', {
    hint: 'See `submarine cluster backup status`.',
  })
}

/** Adds `status` and `cancel`. */
export function backupJobVerbs(backup: Command, tool: Tool): void {
  verb(backup, 'status', 'Show the schedules and the results of backups to a storage').action(
    (options: CommonOptions) => {
      return connected(tool, options, async ({ client }) => {
        const status = await client.call('backups.get', {})
        print(
          tool.terminal,
          options.output,
          status,
          () => status.jobs.map(jobText).join('\n') || 'No backups to a storage.\n',
        )
      })
    },
  )
  verb(backup, 'cancel', 'Remove a schedule, or stop a manual backup to a storage')
    .argument('<job>', 'Backup job from `status`: manual, scheduled or scheduled-N')
    .action((id: BackupJob['id'], options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        await client.call('backups.cancel', { query: { id } })
        tool.terminal.err(`Cancelled the ${id} backup. Finished backups stay on the storage.\n`)
      }),
    )
}

const jobText = ({ cron, copied_bytes: copied, last_success: last, ...job }: BackupJob) =>
  properties([
    [job.id, plain(job.url)],
    ['schedule', cron ? plain(`${cron} (${job.time_zone})`) : 'none'],
    ['retain', String(job.retain)],
    ['next backup', copied === null ? (job.next_run ?? 'none') : `running, ${formatBytes(copied)} copied`],
    ['last success', last ? backupText(last) : 'none'],
    ['error', plain(job.error ?? 'none')],
  ])

export interface SourceOptions extends LoginOptions {
  backup?: string
  storageUrl?: string
  storageCa?: string
  region?: string
}

/** Adds the argument and options that locate a backup without a running cluster. */
export const withBackupSource = (command: Command) =>
  command
    .argument('<source>', 'Backup file, or the directory or storage URL of full backups')
    .option('--backup <name>', 'Full backup to use, or the beginning of its name (default: the newest)')
    .option('--storage-url <url>', 'Address of the S3, WebHDFS or Azure server')
    .option('--storage-ca <file>', "Certificate of the server's CA")
    .option('--region <region>', 'S3 region (default: us-east-1)')
    .option('--user <name>', 'S3 access key ID, or HDFS user')
    .option('--password-stdin', 'Read the secret key or account key from standard input')

/** Calls `read` with the location of a backup, and shows its progress. */
export async function readingBackup<T>(
  { terminal }: Tool,
  source: string,
  options: SourceOptions,
  read: (file: string, options: BackupReadOptions) => Promise<T>,
): Promise<T> {
  const { backup, storageUrl: url, storageCa, region } = options
  const progress = new ProgressLine(terminal, 'Reading the backup')
  const common = { backup, onProgress: (bytes: number) => progress.update(bytes) }
  if (!isUrl(source)) return read(path.resolve(terminal.cwd, source), common).finally(() => progress.clear())
  const location = parseDataUrl(source)
  const type = 'error' in location ? undefined : location.type
  if (!url || !URL.canParse(url) || (type !== 's3' && type !== 'hdfs' && type !== 'azure'))
    throw new UsageError(
      `Cannot locate ${source} without the cluster's storages.`,
      'Use an s3://, hdfs:// or abfs:// URL with --storage-url https://SERVER. For NFS, give the path of the mounted directory.',
    )
  const ca = storageCa && (await readInputText(terminal, storageCa))
  const credentials = await credentialsOf(terminal, { id: type, type }, options)
  return read(source, { ...common, storage: { id: type, type, url, region, ca, credentials } }).finally(() =>
    progress.clear(),
  )
}
