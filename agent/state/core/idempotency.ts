import { hash } from 'node:crypto'
import { ProblemError } from '../../../contract/index.ts'
import type { Idempotency } from '../resources/commands.ts'
import type { Transaction } from './transaction.ts'

/** A retry comes within minutes, so only the newest keys are retained. They expire by log order, not by clock. */
const keysRetained = 10_000
/** Keys expire in batches, because finding the oldest reads them all. */
const keysAtOnce = 1000

/** Returns the table key for a user's Idempotency-Key. It is hashed, so that users cannot choose keys that collide. */
export const idempotencyKeyOf = (user: string, key: string): string =>
  `${user}:${hash('sha256', key, 'base64url')}`

/**
 * Returns the ID of the object that an earlier request with this key wrote. For a new key, records `id` and returns
 * undefined. Throws ProblemError `idempotency_mismatch` if the earlier request was a different one.
 */
export function replayOf(
  tx: Transaction,
  idempotency: Idempotency | undefined,
  id: string,
): string | undefined {
  if (!idempotency) return undefined
  const { key, request_sha256 } = idempotency
  const seen = tx.get('idempotency', key)
  if (seen && seen.request_sha256 !== request_sha256)
    throw new ProblemError(
      'idempotency_mismatch',
      'This Idempotency-Key was already used for a different request.',
    )
  if (seen) return seen.made
  if (tx.state.idempotency.size >= keysRetained + keysAtOnce) expire(tx)
  tx.put('idempotency', key, { request_sha256, made: id, at: tx.at })
  return undefined
}

/** Expires the keys with the most newer keys of the same user, so that one user's flood does not displace another's. */
function expire(tx: Transaction): void {
  const counts = new Map<string, number>()
  const keys = [...tx.state.idempotency]
    .sort(([, a], [, b]) => b.resource_version - a.resource_version)
    .map(([key]) => {
      const user = key.slice(0, key.indexOf(':') + 1)
      const newer = counts.get(user) ?? 0
      counts.set(user, newer + 1)
      return { key, newer }
    })
  for (const { key } of keys.sort((a, b) => b.newer - a.newer).slice(0, keysAtOnce))
    tx.delete('idempotency', key)
}
