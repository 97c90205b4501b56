// Records which tokens started work, so that revoking a leaked token can stop it.
import { ProblemError } from '../../../contract/index.ts'
import type { TokenRow, WorkloadRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { activeLogin, sessionLoginEnded } from './session-login.ts'

/** The oldest ones are retained, so that a thief cannot hide the stolen token behind many new ones. */
const mostInChain = 8
const mostRecorded = 32

/** Returns the ID under which a token is shown. */
export const tokenId = (sha256: string, { id }: Pick<TokenRow, 'id'>): string => id ?? sha256.slice(0, 12)

/**
 * Returns the fields `via` and `from_session` for a row that the command starts. `earlier` has the tokens that remain responsible for it.
 * Throws ProblemError `unauthenticated` if the actor's token is gone, because the work would outlive its revocation.
 */
export function trailOf(
  tx: Transaction,
  earlier: readonly string[] = [],
): Pick<WorkloadRow, 'via' | 'from_session'> {
  const { via = [], session } = tx.credentials
  // A session's login is not among the tokens. Its pipelines have no token, and outlive it.
  if (session && tx.credentials.token && !activeLogin(tx.get('workloads', session.id), Date.parse(tx.at)))
    throw sessionLoginEnded()
  const token = session ? undefined : tx.credentials.token
  const chain = token === undefined ? via : [...via.slice(0, mostInChain - 1), token]
  if (!session && !chain.length) return {}
  if (token !== undefined && !tx.state.tokens.some((row, sha256) => tokenId(sha256, row) === token))
    throw new ProblemError('unauthenticated', 'Your token was revoked while the request was in progress.')
  const all = [...earlier.filter((id) => !chain.includes(id)), ...chain]
  return {
    via: all.toSpliced(mostInChain, Math.max(0, all.length - mostRecorded)),
    ...(session && { from_session: session }),
  }
}
