import { ProblemError } from '../../../contract/index.ts'
import type { AuthorityCommand } from './commands.ts'
import { envelopeKey } from '../../pki/crypto/envelope.ts'
import { otherThan, rewrapIn } from './sealed.ts'
import { theCluster } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'

type Rotate = Extract<AuthorityCommand, { type: 'clusterKey.rotate' }>

const changed = (what: string) =>
  new ProblemError('conflict', `${what} during the request.`, { hint: 'Try again.' })

/** Re-encrypts all values with the new cluster key, or none. Afterwards the old key decrypts nothing in the state. */
export function rotate(tx: Transaction, { key, from, texts }: Rotate): void {
  const row = tx.getOrThrow('cluster', theCluster, 'cluster')
  if (row.key !== from) throw changed('Another cluster key came into use')
  for (const text of texts)
    if (!rewrapIn(tx, key, text)) throw changed(`${text.table} ${text.id} was changed`)
  const left = otherThan(tx.state, key)
  if (left) throw changed(`${left.table} ${left.id} was added`)
  tx.put('cluster', theCluster, { ...tx.getOrThrow('cluster', theCluster, 'cluster'), key })
  tx.record('cluster.key_rotated', { kind: 'cluster', id: row.id }, { who: tx.who, count: texts.length })
}

/**
 * Throws ProblemError `conflict` if a value was encrypted with a key that has since been rotated. It could never be
 * decrypted.
 */
export function checkKey(tx: Transaction, sealed: string | null | undefined): void {
  const key = tx.get('cluster', theCluster)?.key
  if (key !== undefined && typeof sealed === 'string' && envelopeKey(sealed) !== key)
    throw changed('The cluster key was rotated')
}
