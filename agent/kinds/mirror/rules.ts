import { formatBytes, limits, ProblemError } from '../../../contract/index.ts'
import type { CommandOf } from '../../state/commands.ts'
import type { Rules, Transaction } from '../../state/core/transaction.ts'
import type { MirrorCommand } from './commands.ts'
import type { MirrorImportRow } from '../../state/images/rows.ts'
import type { State } from '../../state/state.ts'

export const mirrorRules: Rules<MirrorCommand> = {
  'mirror.import': addImport,
  'mirror.approve'(tx, { id, approved, filled }) {
    const row = tx.getOrThrow('mirrorImports', id, 'import')
    tx.put('mirrorImports', id, { ...row, approved_by: approved ? tx.who : null })
    dismiss(tx, filled)
    const code = approved ? 'mirror.approved' : 'mirror.withdrawn'
    tx.record(code, { kind: 'mirror', id }, { who: tx.who, id, owner: row.owner })
  },
  'mirror.delete'(tx, { id }) {
    const row = tx.getOrThrow('mirrorImports', id, 'import')
    // The approval may be newer than the service's check.
    checkMayDelete(tx.state, tx.who, row)
    tx.delete('mirrorImports', id)
    tx.record('mirror.deleted', { kind: 'mirror', id }, { who: tx.who, id, owner: row.owner })
  },
  'mirror.miss': addMisses,
  'mirror.dismiss': (tx, { ids }) => dismiss(tx, ids),
}

/** Throws ProblemError `forbidden` if the import is approved and the user is not an admin. */
export function checkMayDelete({ users }: State, user: string, { id, approved_by }: MirrorImportRow): void {
  if (approved_by !== null && users.get(user)?.role !== 'admin')
    throw new ProblemError(
      'forbidden',
      `Only an admin can delete ${id}, because all users get its content.`,
      {
        hint: `Ask an admin to run \`submarine mirror delete ${id}\`.`,
      },
    )
}

function addImport(tx: Transaction, { row, filled }: CommandOf<'mirror.import'>): void {
  const { id, owner } = row
  tx.getOrThrow('users', owner, 'user')
  tx.getOrThrow('blobs', row.upload, 'upload')
  dismiss(tx, filled)
  const before = tx.get('mirrorImports', id)
  const others = tx.rows('mirrorImports').filter((one) => one.owner === owner && one.id !== id)
  const catalogBytes = others.reduce((sum, one) => sum + one.catalog_bytes, row.catalog_bytes)
  if (others.length >= limits.mirrorImports || catalogBytes > limits.mirrorCatalogBytesPerUser)
    throw new ProblemError(
      'limit_exceeded',
      `A user can have at most ${limits.mirrorImports} imports in the mirror, and ${formatBytes(limits.mirrorCatalogBytesPerUser)} of file lists.`,
      { hint: 'Delete imports that you no longer need. See `submarine mirror --help`.' },
    )
  // A repeated import must neither undo an admin's decision, nor move approved content ahead of newer imports.
  if (before) return
  tx.put('mirrorImports', id, { ...row, created_at: tx.at })
  tx.record('mirror.imported', { kind: 'mirror', id }, { who: tx.who, id })
}

/** The user's oldest misses are dropped at the limit. */
function addMisses(tx: Transaction, { owner, misses }: CommandOf<'mirror.miss'>): void {
  tx.getOrThrow('users', owner, 'user')
  for (const miss of misses) tx.put('mirrorMisses', miss.id, { ...miss, owner, time: tx.at })
  const own = tx.rows('mirrorMisses').filter((row) => row.owner === owner)
  own.sort((a, b) => b.resource_version - a.resource_version)
  for (const { id } of own.slice(limits.mirrorMisses)) tx.delete('mirrorMisses', id)
}

function dismiss(tx: Transaction, ids: readonly string[]): void {
  for (const id of ids) if (tx.get('mirrorMisses', id)) tx.delete('mirrorMisses', id)
}
