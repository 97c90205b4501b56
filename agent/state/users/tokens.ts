import { ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import type { TokenRow } from '../state.ts'
import { tokenId, trailOf } from './token-trail.ts'
import type { Transaction } from '../core/transaction.ts'
import { endSessionLogins } from './session-login.ts'

type Entry = readonly [sha256: string, token: TokenRow]

/** Keeps a script that logs in repeatedly from filling the in-memory state. */
const maxLogins = 200
const mostApiTokens = 200

export function create(tx: Transaction, command: CommandOf<'token.create'>): void {
  const { type: _, sha256, ...token } = command
  const user = tx.getOrThrow('users', token.user, 'user')
  if (user.disabled) throw new ProblemError('forbidden', `User ${user.name} is disabled.`)
  for (const [key, other] of tx.state.tokens) if (other.expires_at <= tx.at) tx.delete('tokens', key)
  const same = [...tx.state.tokens].filter(
    ([, other]) => other.user === token.user && kindOf(other) === kindOf(token),
  )
  if (kindOf(token) === 'api') return createApi(tx, sha256, token, same)
  const oldest = same.toSorted(([, a], [, b]) => a.resource_version - b.resource_version)
  for (const [key] of oldest.slice(0, Math.max(0, same.length + 1 - maxLogins))) tx.delete('tokens', key)
  tx.put('tokens', sha256, { ...token, created_at: tx.at })
  tx.put('users', user.name, { ...user, last_login: tx.at })
  tx.record('user.signed_in', { kind: 'user', id: user.name }, { name: user.name })
}

function createApi(
  tx: Transaction,
  sha256: string,
  token: Omit<CommandOf<'token.create'>, 'type' | 'sha256'>,
  same: readonly Entry[],
): void {
  if (same.length >= mostApiTokens)
    throw new ProblemError(
      'conflict',
      `${token.user} already has the maximum of ${same.length} API tokens.`,
      {
        hint: 'Revoke tokens that you no longer use. See `submarine account token list`.',
      },
    )
  tx.put('tokens', sha256, { ...token, ...trailOf(tx), created_at: tx.at })
  const { name = '', user, expires_at } = token
  tx.record('token.created', { kind: 'token', id: tokenId(sha256, token) }, { user, name, until: expires_at })
}

const kindOf = ({ kind, only }: Pick<TokenRow, 'kind' | 'only'>) => only ?? kind ?? 'login'

export function remove(tx: Transaction, { sha256, logout }: CommandOf<'token.delete'>): void {
  const token = tx.get('tokens', sha256)
  if (!token) return
  tx.delete('tokens', sha256)
  // A session can last for weeks, so leaving the browser that started it does not end its login.
  if (!logout || token.kind) endSessionLogins(tx, token.user, (id) => id === tokenId(sha256, token))
  const own = tx.actor === `user:${token.user}`
  // A user's own logout is not an event.
  if (own && kindOf(token) === 'login') return
  const { user, name = tokenId(sha256, token) } = token
  const text =
    token.kind || token.only
      ? message('token.revoked', { who: tx.who, name, user })
      : message('token.login_revoked', { who: tx.who, user })
  tx.event('token.revoked', { kind: 'token', id: tokenId(sha256, token) }, text)
}

/** Records when tokens were last used. Tokens that were deleted in the meantime are skipped. */
export function used(tx: Transaction, { used: all }: CommandOf<'tokens.used'>): void {
  for (const { sha256, at } of all) {
    const token = tx.get('tokens', sha256)
    if (token && (token.last_used_at ?? '') < at) tx.put('tokens', sha256, { ...token, last_used_at: at })
  }
}

/** Revokes the tokens of a user that match `which`, or all of them. */
export function endTokens(
  tx: Transaction,
  user: string,
  which: (entry: Entry) => boolean = () => true,
): void {
  for (const entry of tx.state.tokens)
    if (entry[1].user === user && which(entry)) tx.delete('tokens', entry[0])
  // This includes the sessions of logins that have expired or logged out.
  endSessionLogins(tx, user, (id) => !tx.state.tokens.some((row, sha256) => tokenId(sha256, row) === id))
}
