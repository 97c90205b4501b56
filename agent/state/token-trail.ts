// Records which tokens started work, so that revoking a leaked token can stop it.
import type { Actor } from '../../contract/index.ts'
import { supportsLevel } from './rules/upgrade.ts'
import type { Transaction } from './transaction.ts'

/** The oldest ones are retained, so that a thief cannot hide the stolen token behind a long chain of new ones. */
const mostCreators = 7
const mostRecorded = 32

/** Returns the IDs of the actor's token and of the tokens behind it, oldest first. */
export function tokensOf(actor: Actor): readonly string[] {
  if (actor.kind !== 'user') return []
  const { via = [], token } = actor
  return token === undefined ? via : [...via.slice(0, mostCreators), token]
}

/** Returns the field `via` for a row that the command starts. `earlier` has the tokens that remain responsible for it. */
export function trailOf(tx: Transaction, earlier: readonly string[] = []): { via?: readonly string[] } {
  if (!tx.tokens.length || !supportsLevel(tx.state, 2)) return {}
  return { via: [...earlier.filter((id) => !tx.tokens.includes(id)), ...tx.tokens].slice(-mostRecorded) }
}
