import type { CommandOf } from '../commands.ts'
import type { Transaction } from '../core/transaction.ts'
import { theCluster } from '../state.ts'

export function createMonitorToken(
  tx: Transaction,
  { sha256, user, expires_at }: CommandOf<'monitorToken.create'>,
): void {
  tx.getOrThrow('users', user, 'user')
  tx.put('tokens', sha256, { user, created_at: tx.at, expires_at, only: 'monitoring' })
  tx.record('monitoring.token_created', subjectOf(tx), { who: tx.who, until: expires_at })
}

export function revokeMonitorTokens(tx: Transaction): void {
  const keys = [...tx.state.tokens].flatMap(([key, token]) => (token.only === 'monitoring' ? [key] : []))
  for (const key of keys) tx.delete('tokens', key)
  if (keys.length) tx.record('monitoring.tokens_revoked', subjectOf(tx), { who: tx.who, count: keys.length })
}

const subjectOf = (tx: Transaction) =>
  ({ kind: 'cluster', id: tx.get('cluster', theCluster)?.id ?? '' }) as const
