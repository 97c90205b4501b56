import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import type { Transaction } from '../transaction.ts'
import { theCluster } from '../state.ts'

export function createMonitorToken(
  tx: Transaction,
  { sha256, user, expires_at }: CommandOf<'monitorToken.create'>,
): void {
  tx.getOrThrow('users', user, 'user')
  tx.put('tokens', sha256, { user, created_at: tx.at, expires_at, only: 'monitoring' })
  tx.event(
    'monitoring.token_created',
    subjectOf(tx),
    message('monitoring.token_created', { who: tx.who, until: expires_at }),
  )
}

export function revokeMonitorTokens(tx: Transaction): void {
  const keys = [...tx.state.tokens].flatMap(([key, token]) => (token.only === 'monitoring' ? [key] : []))
  for (const key of keys) tx.delete('tokens', key)
  if (keys.length)
    tx.event(
      'monitoring.tokens_revoked',
      subjectOf(tx),
      message('monitoring.tokens_revoked', { who: tx.who, count: keys.length }),
    )
}

const subjectOf = (tx: Transaction) =>
  ({ kind: 'cluster', id: tx.get('cluster', theCluster)?.id ?? '' }) as const
