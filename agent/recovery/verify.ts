import { Readable } from 'node:stream'
import { finished } from 'node:stream/promises'
import { ProblemError } from '../../contract/index.ts'
import { tableNames } from '../state/core/transaction.ts'
import { checkBackup } from './backup-file.ts'
import type { OpenedBackup } from './content.ts'
import { describeItems } from './full-backup.ts'
import { findBackup, type ReadOptions } from './restore-files.ts'
import { sizes } from './new-group.ts'
import type { BackupSummary } from '../../contract/cluster/recovery.ts'

/** Reads every file of a full backup, and throws ProblemError `invalid_request` unless all are intact. */
export async function verifyBackup(
  file: string,
  passphrase?: string,
  options: ReadOptions = {},
): Promise<BackupSummary> {
  const opened = passphrase === undefined ? undefined : await findBackup(file, passphrase, options)
  const { path, bytes, sha256, header } = opened ?? (await checkBackup(file))
  const { missing = [] } =
    (await opened?.readFiles?.((content) => finished(Readable.from(content).resume()))) ?? {}
  if (missing.length)
    throw new ProblemError(
      'invalid_request',
      `Backup ${path} has missing or corrupt files in ${describeItems(missing)}.`,
      {
        hint: 'The rest can be restored. Create a new backup in another directory.',
      },
    )
  const contents = opened ? countsOf(opened) : null
  const { cluster, index, taken_at, agent } = header
  return { path, bytes, sha256, cluster, index, taken_at, agent, contents }
}

function countsOf({ state, eventCount }: OpenedBackup): Record<string, number> {
  const {
    archive: _,
    tracking: __,
    trackingBatches: ___,
    ...rows
  } = Object.fromEntries(tableNames.map((name) => [name, state[name].size]))
  return { ...rows, ...sizes(state), events: eventCount }
}
