import type { Command } from 'commander'
import { randomBytes } from 'node:crypto'
import { open, readFile, rename, rm, stat } from 'node:fs/promises'
import path from 'node:path'
import { counted } from '../../../contract/grammar/counted.ts'
import type { Client } from '../../../contract/api/client.ts'
import { limits } from '../../../contract/api/limits.ts'
import { BackupJobInput, defaultRetainedBackups } from '../../../contract/cluster/backup.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import type { AgentModule } from '../../agent-module.ts'
import { UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { plain, properties } from '../../output/table.ts'
import { askPassword } from '../../prompt.ts'
import type { Terminal } from '../../terminal.ts'
import { connected, type Tool, verb, withOutput } from '../../tool.ts'
import {
  backupJobVerbs,
  type FullOptions,
  isUrl,
  readingBackup,
  type SourceOptions,
  takeFullBackup,
  withBackupSource,
} from './full-backup.ts'
import type { BackupSummary } from '../../../contract/cluster/recovery.ts'

export interface PassphraseOptions {
  passphraseFile?: string
}

interface BackupOptions extends FullOptions, PassphraseOptions {
  full?: boolean
  overwrite?: boolean
}

export const passphraseOption = (command: Command) =>
  command.option('--passphrase-file <file>', 'Read the passphrase from the first line of this file')

/** Adds `cluster backup` and its subcommands. */
export function backupVerbs(cluster: Command, tool: Tool): void {
  const backup = passphraseOption(
    verb(cluster, 'backup', 'Create an encrypted backup of the cluster').argument(
      '[destination]',
      'File, directory (with --full), or URL on a storage, such as s3://BUCKET/backups',
    ),
  )
    .option('--overwrite', 'Overwrite the file if it exists')
    .option('--full', 'Include all stored data (implied by a URL)')
    .option('--retain <count>', 'Number of full backups to retain', Number, defaultRetainedBackups)
    .option('--cron <expression>', 'Repeat the backup to a storage on a schedule, such as "0 2 * * *"')
    .option('--time-zone <zone>', 'Time zone of the schedule (default: UTC)')
    .option('--storage <name>', 'Use this storage, if the URL matches several')
    .addHelpText('after', notInBackup)
    .action(async (file: string | undefined, options: BackupOptions) => {
      if (!file)
        throw new UsageError('No backup file specified.', 'For example: submarine cluster backup lab.backup')
      if (options.cron && !isUrl(file))
        throw new UsageError(
          'Scheduled backups need a storage that every node can reach.',
          'Use a URL such as s3://BUCKET/backups or nfs://STORAGE/backups.',
        )
      if (!BackupJobInput.shape.retain.safeParse(options.retain).success)
        throw new UsageError(`--retain must be a whole number from 1 to ${limits.retainedBackups}.`)
      if (options.full || isUrl(file))
        return takeFullBackup(tool, file, await newPassphrase(tool.terminal, options), options)
      return takeBackup(tool, path.resolve(tool.terminal.cwd, file), options)
    })
  backupJobVerbs(backup, tool)
  passphraseOption(withOutput(withBackupSource(backup.command('verify'))))
    .description(
      'Verify a backup\n\nWith --passphrase-file, also decrypts the backup and summarizes its contents.',
    )
    .action(async (file: string, options: SourceOptions & PassphraseOptions) => {
      const { terminal } = tool
      const isFull =
        isUrl(file) || (await stat(path.resolve(terminal.cwd, file)).catch(() => undefined))?.isDirectory()
      const passphrase =
        isFull || options.passphraseFile ? await knownPassphrase(terminal, options) : undefined
      const agent = await tool.loadAgent()
      const summary = await readingBackup(tool, file, options, (at, how) =>
        agent.verifyBackup(at, passphrase, how),
      )
      print(terminal, options.output, summary, () => summaryText(summary))
      if (isFull) terminal.err('All files of this backup are intact.\n')
    })
}

const notInBackup = `
A backup contains users, experiments, tasks, nodes, events and the cluster's
keys, encrypted with your passphrase. A full backup also contains logs,
outputs, code, images, models, volumes, datasets and notebooks. It copies only
the files that the destination lacks.`

async function takeBackup(tool: Tool, file: string, options: BackupOptions): Promise<void> {
  const { terminal } = tool
  const there = await stat(file).catch(() => undefined)
  if (there?.isDirectory())
    throw new UsageError(`${file} is a directory.`, 'Specify a file name, or use --full.')
  if (there && !options.overwrite)
    throw new UsageError(
      `${file} already exists.`,
      'Choose another name, or use --overwrite to replace the file once the new backup is complete.',
    )
  const directory = path.dirname(file)
  if (!(await stat(directory).catch(() => undefined))?.isDirectory())
    throw new UsageError(`Directory ${directory} not found.`, 'Create the directory, or choose another path.')
  const passphrase = await newPassphrase(terminal, options)
  const agent = await tool.loadAgent()
  const summary = await connected(tool, options, ({ client }) => save(client, agent, file, passphrase))
  print(terminal, options.output, summary, () => summaryText(summary))
  terminal.err(
    'The backup does not contain logs, artifacts or uploaded code; --full includes them. Store the passphrase separately.\n',
  )
}

/**
 * Uses a temporary name until the file is verified and synced, so that a partial download never looks like a
 * backup.
 */
async function save(
  client: Client,
  agent: AgentModule,
  file: string,
  passphrase: string,
): Promise<BackupSummary> {
  const { key, kdf } = await agent.newPassphraseKey(passphrase)
  const draft = `${file}.${randomBytes(6).toString('hex')}.tmp`
  const body = JSON.stringify({ key: Buffer.from(key).toString('base64url'), kdf })
  const response = await client.raw(
    'cluster.backup',
    { headers: { 'content-type': 'application/json' } },
    body,
  )
  try {
    await download(response, draft)
    const summary = await agent.verifyBackup(draft, passphrase)
    await rename(draft, file)
    await syncDirectory(path.dirname(file))
    return { ...summary, path: file }
  } finally {
    await rm(draft, { force: true })
  }
}

async function download(response: Response, draft: string): Promise<void> {
  const target = await open(draft, 'wx', 0o600)
  try {
    for await (const chunk of (response.body ?? []) as AsyncIterable<Uint8Array>)
      await target.writeFile(chunk)
    await target.sync()
  } catch (cause) {
    if (cause instanceof Error && 'code' in cause && cause.code === 'ENOSPC') throw cause
    throw new ProblemError('node_unreachable', 'The backup download was interrupted. No file was written.', {
      hint: 'Run the command again.',
      cause,
    })
  } finally {
    await target.close()
  }
}

async function syncDirectory(directory: string): Promise<void> {
  const handle = await open(directory, 'r')
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}

async function newPassphrase(terminal: Terminal, { passphraseFile }: PassphraseOptions): Promise<string> {
  if (passphraseFile) return passphraseFrom(passphraseFile, terminal)
  if (!terminal.interactive) throw noPassphrase('encrypt')
  const first = await askPassword(terminal, 'Backup passphrase: ')
  if ((await askPassword(terminal, 'Confirm passphrase: ')) !== first)
    throw new UsageError('The passphrases do not match.')
  return first
}

/** Reads the passphrase of an existing backup from --passphrase-file or a prompt. Throws UsageError. */
export async function knownPassphrase(
  terminal: Terminal,
  { passphraseFile }: PassphraseOptions,
): Promise<string> {
  if (passphraseFile) return passphraseFrom(passphraseFile, terminal)
  if (!terminal.interactive) throw noPassphrase('decrypt')
  return askPassword(terminal, 'Backup passphrase: ')
}

const noPassphrase = (purpose: 'encrypt' | 'decrypt') =>
  new UsageError(
    `A passphrase is required to ${purpose} the backup, but there is no terminal.`,
    'Use --passphrase-file FILE. Put the passphrase on the first line, and make the file readable only by you.',
  )

async function passphraseFrom(file: string, { cwd }: Terminal): Promise<string> {
  const at = path.resolve(cwd, file)
  const info = await stat(at).catch(() => undefined)
  // A shell pipe, such as <(pass show lab), is already private.
  if (info?.isFile() && info.mode & 0o077)
    throw new UsageError(
      `Passphrase file ${file} is accessible to other users.`,
      `Run \`chmod 600 ${file}\`.`,
    )
  const text = await readFile(at, 'utf8').catch((error: unknown) => {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT')
      throw new UsageError(`Passphrase file ${file} not found.`, 'Check the path given to --passphrase-file.')
    throw new UsageError(
      `Cannot read the passphrase file: ${error instanceof Error ? error.message : String(error)}.`,
    )
  })
  const [first = ''] = text.split(/\r?\n/, 1)
  if (!first)
    throw new UsageError(`The first line of ${file} is empty.`, 'Put the passphrase on the first line.')
  return first
}

function summaryText(summary: BackupSummary): string {
  const { cluster, contents } = summary
  return properties([
    ['file', plain(summary.path)],
    ['size', formatBytes(summary.bytes)],
    ['sha256', summary.sha256],
    ['cluster', `${plain(cluster.name)} (${plain(cluster.id)})`],
    ['created', plain(summary.taken_at)],
    ['log index', String(summary.index)],
    [
      'contents',
      contents
        ? [
            counted(contents.users ?? 0, 'user'),
            counted(contents.nodes ?? 0, 'node'),
            counted(contents.experiments ?? 0, 'experiment'),
            counted(contents.events ?? 0, 'event'),
          ].join(', ')
        : 'checksum verified (use --passphrase-file to decrypt)',
    ],
  ])
}
