import { ProblemError } from '../../../contract/index.ts'
import type { Idempotency } from '../commands/resources.ts'
import type { Transaction } from '../transaction.ts'

/** A retry comes within minutes, so only the newest keys are retained. They expire by log order, not by clock. */
const keysRetained = 10_000
/** Keys expire in batches, because finding the oldest reads them all. */
const keysAtOnce = 1000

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
  const rows = tx.state.idempotency
  if (rows.size >= keysRetained + keysAtOnce) {
    const oldest = [...rows].sort(([, a], [, b]) => a.resource_version - b.resource_version)
    for (const [each] of oldest.slice(0, keysAtOnce)) tx.delete('idempotency', each)
  }
  tx.put('idempotency', key, { request_sha256, made: id, at: tx.at })
  return undefined
}
