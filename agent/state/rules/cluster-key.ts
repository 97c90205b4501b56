import { ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { AuthorityCommand } from '../commands/ca.ts'
import { envelopeKey } from '../../pki/crypto/envelope.ts'
import { otherThan, rewrapIn } from '../sealed.ts'
import { theCluster } from '../state.ts'
import type { Transaction } from '../transaction.ts'

type Rotate = Extract<AuthorityCommand, { type: 'clusterKey.rotate' }>

const changed = (what: string) =>
  new ProblemError('conflict', `${what} during the request.`, { hint: 'Try again.' })

/** All or nothing: afterwards the old cluster key opens nothing that the state holds. */
export function rotate(tx: Transaction, { key, from, texts }: Rotate): void {
  const row = tx.getOrThrow('cluster', theCluster, 'cluster')
  if (row.key !== from) throw changed('Another cluster key came into use')
  for (const text of texts)
    if (!rewrapIn(tx, key, text)) throw changed(`${text.table} ${text.id} was changed`)
  const left = otherThan(tx.state, key)
  if (left) throw changed(`${left.table} ${left.id} was added`)
  tx.put('cluster', theCluster, { ...tx.getOrThrow('cluster', theCluster, 'cluster'), key })
  tx.event(
    'cluster.key_rotated',
    { kind: 'cluster', id: row.id },
    message('cluster.key_rotated', { who: tx.who, count: texts.length }),
  )
}

/** What was sealed just before a rotation, and arrives after it, would never be opened again. */
export function checkKey(tx: Transaction, sealed: string | null | undefined): void {
  const key = tx.get('cluster', theCluster)?.key
  if (key !== undefined && typeof sealed === 'string' && envelopeKey(sealed) !== key)
    throw changed('The cluster key was rotated')
}
