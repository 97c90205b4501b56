import { ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import { theCluster } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { checkKey } from '../nodes/cluster-key.ts'
import { supportsLevel } from '../nodes/upgrade.ts'

export function start(tx: Transaction, { type: _, ...job }: CommandOf<'backup.start'>): void {
  checkKey(tx, job.sealed)
  const before = tx.get('backups', job.id)
  if (before?.id === 'manual' && before.next_run)
    throw new ProblemError('conflict', 'A manual backup is already running.', {
      hint: 'Wait for it, or run `submarine cluster backup cancel manual`.',
    })
  keepLastSuccess(tx, job.id)
  const last_success = before?.target.url === job.target.url ? before.last_success : null
  tx.put('backups', job.id, { ...job, next_run: tx.at, copied_bytes: null, last_success, error: null })
}

export function cancel(tx: Transaction, { id }: CommandOf<'backup.cancel'>): void {
  keepLastSuccess(tx, id)
  if (tx.get('backups', id)) tx.delete('backups', id)
}

/** A backup stays on its storage when its job is removed or replaced. */
function keepLastSuccess(tx: Transaction, id: string): void {
  const at = tx.get('backups', id)?.last_success?.at
  const row = tx.getOrThrow('cluster', theCluster, 'cluster')
  if (at && at > (row.last_backup ?? '') && supportsLevel(tx.state, 5))
    tx.put('cluster', theCluster, { ...row, last_backup: at })
}

export function downloaded(tx: Transaction): void {
  tx.put('cluster', theCluster, { ...tx.getOrThrow('cluster', theCluster, 'cluster'), last_download: tx.at })
}

export function progress(tx: Transaction, { id, due, copied_bytes }: CommandOf<'backup.progress'>): void {
  const row = tx.get('backups', id)
  if (row?.next_run === due) tx.put('backups', id, { ...row, copied_bytes })
}

export function end(tx: Transaction, { id, due, next_run, result }: CommandOf<'backup.end'>): void {
  const row = tx.get('backups', id)
  if (row?.next_run !== due) return
  const outcome = 'error' in result ? result : { error: null, last_success: { ...result, at: tx.at } }
  tx.put('backups', id, { ...row, ...outcome, next_run, copied_bytes: null, sealed: next_run && row.sealed })
  const subject = { kind: 'cluster', id: tx.getOrThrow('cluster', theCluster, 'cluster').id } as const
  if ('error' in result) tx.event('cluster.backup_failed', subject, message('cluster.backup_failed'))
}
