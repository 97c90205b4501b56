import { tableNames } from '../state/transaction.ts'
import { type BackupHeader, checkBackup } from './backup-file.ts'
import { type OpenedBackup, openBackup } from './content.ts'
import { sizes } from './new-group.ts'

/** A summary of a backup. Without the passphrase, only the header and checksum are checked. */
export interface BackupSummary {
  readonly path: string
  readonly bytes: number
  readonly sha256: string
  readonly cluster: BackupHeader['cluster']
  readonly index: number
  readonly taken_at: string
  readonly agent: string
  /** Object counts by kind, or null if the backup was not decrypted. */
  readonly contents: Readonly<Record<string, number>> | null
}

export async function verifyBackup(path: string, passphrase?: string): Promise<BackupSummary> {
  const opened = passphrase === undefined ? undefined : await openBackup(path, passphrase)
  const { bytes, sha256, header } = opened ?? (await checkBackup(path))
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
