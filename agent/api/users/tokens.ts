import {
  type Actor,
  type MadeToken,
  permits,
  ProblemError,
  scopesWithin,
  type Token,
  type TokenInput,
  type UserActor,
} from '../../../contract/index.ts'
import type { TokenWork } from '../../../contract/cluster/users.ts'
import { newToken } from '../../pki/crypto/seal.ts'
import { tokenId } from '../../state/users/token-trail.ts'
import { workOfToken } from '../../state/users/token-work.ts'
import type { State, TokenRow, WorkloadRow } from '../../state/state.ts'
import { authorize, authorizeOwn } from '../access/authorize.ts'
import type { ServiceDeps } from '../context.ts'
import { type Page, pageOf, type PageQuery } from '../paging.ts'
import { newTokenId } from './login.ts'
import type { TokenUse } from '../access/token-use.ts'
import { resourceName } from '../../../contract/kinds/define.ts'

type Entry = readonly [sha256: string, row: TokenRow]
const dayMs = 24 * 3600 * 1000

export function createTokens({ cluster, now = Date.now }: ServiceDeps, use: TokenUse) {
  const viewFor =
    (actor: UserActor) =>
    ([sha256, row]: Entry): Token =>
      tokenView(sha256, row, { current: actor.token, used: use.lastUsed(sha256) })
  const good = ([, row]: Entry) => Date.parse(row.expires_at) > now()
  return {
    async list(
      actor: Actor,
      { user, ...query }: PageQuery & { user?: string | undefined },
    ): Promise<Page<Token>> {
      authorize(actor, 'token:read')
      const caller = onlyUsers(actor)
      const whose = user ?? caller.name
      if (whose !== caller.name) authorize(actor, 'user:admin')
      await cluster.barrier()
      const { users, tokens } = cluster.state()
      if (whose !== '*' && !users.has(whose))
        throw new ProblemError('not_found', `User ${whose} not found.`, {
          hint: 'Run `submarine user list` to see all users.',
        })
      const rows = [...tokens].filter((entry) => (whose === '*' || entry[1].user === whose) && good(entry))
      return pageOf(rows, query, 'descending', keyOf, viewFor(caller), cluster.status().applied)
    },
    async create(actor: Actor, { name, scopes, days }: TokenInput, address: string): Promise<MadeToken> {
      authorize(actor, 'token:create')
      const caller = onlyUsers(actor)
      await cluster.barrier()
      const own = [...cluster.state().tokens].find((entry) => tokenId(...entry) === caller.token)
      checkWithin(caller, scopes)
      const until = new Date(now() + days * dayMs).toISOString()
      // An API token must not create a token that outlives it.
      const expires_at = own?.[1].kind === 'api' && own[1].expires_at < until ? own[1].expires_at : until
      const { token, sha256 } = newToken()
      const more = { kind: 'api', id: newTokenId(), name, scopes, address } as const
      await cluster.propose({ type: 'token.create', sha256, user: caller.name, expires_at, ...more }, actor)
      const row = cluster.state().tokens.get(sha256)
      if (!row) throw new ProblemError('not_found', 'The token was created, but has since been revoked.')
      return { ...viewFor(caller)([sha256, row]), token }
    },
    async work(actor: Actor, id: string): Promise<{ items: TokenWork[] }> {
      authorize(actor, 'token:read')
      await cluster.barrier()
      return { items: findToken(cluster.state(), onlyUsers(actor), id).work }
    },
    /** With `stop`, the token may already be revoked or expired. */
    async delete(actor: Actor, id: string, { stop = false } = {}): Promise<void> {
      authorize(actor, 'token:delete')
      const caller = onlyUsers(actor)
      await cluster.barrier()
      const { sha256, work } = findToken(cluster.state(), caller, id)
      if (stop) {
        for (const one of work) authorizeOwn(actor, actionToStop(one, caller))
        await cluster.propose({ type: 'token.stop_work', id, sha256 }, actor)
      } else if (sha256) await cluster.propose({ type: 'token.delete', sha256 }, actor)
      else throw unknownToken(id)
    },
  }
}

const unknownToken = (id: string) =>
  new ProblemError('not_found', `Token ${id} not found.`, {
    hint: 'Run `submarine account token list` to see your tokens.',
  })

/** `sha256` is null for a token that is gone, but whose work is still active. Throws ProblemError `not_found`. */
function findToken(
  state: State,
  caller: UserActor,
  id: string,
): { sha256: string | null; work: TokenWork[] } {
  const [sha256 = null, row] = [...state.tokens].find((entry) => tokenId(...entry) === id) ?? []
  const { workloads, resources, tokens } = workOfToken(state, id, caller.name)
  const work: TokenWork[] = [
    ...workloads.map((one) => ({ kind: kindOf(one), id: one.id, name: one.name, owner: one.owner })),
    ...resources.map(({ kind, id, owner }) => ({
      kind: kind as 'endpoint' | 'schedule',
      id,
      name: resourceName(id),
      owner,
    })),
    ...tokens.map(([key, one]) => ({
      kind: 'token' as const,
      id: tokenId(key, one),
      name: one.name ?? '',
      owner: one.user,
    })),
  ]
  const isVisible = row ? row.user === caller.name || permits(caller, 'user:admin') : work.length > 0
  if (!isVisible) throw unknownToken(id)
  return { sha256, work }
}

function kindOf({ kind, spec: { type } }: WorkloadRow): TokenWork['kind'] {
  if (kind === 'session' || kind === 'build') return kind
  return type === 'pipeline' || type === 'sweep' ? type : 'experiment'
}

function actionToStop({ kind, owner }: TokenWork, caller: UserActor) {
  if (kind === 'token') return owner === caller.name ? 'token:delete' : 'user:admin'
  return kind === 'endpoint' || kind === 'schedule' ? (`${kind}:edit` as const) : 'experiment:stop'
}

function onlyUsers(actor: Actor): UserActor {
  if (actor.kind === 'user') return actor
  throw new ProblemError('forbidden', 'Permission denied: only users have tokens.')
}

function checkWithin({ scopes: own }: UserActor, scopes: readonly string[]): void {
  if (!own || scopesWithin(scopes, own)) return
  throw new ProblemError(
    'forbidden',
    `Permission denied: a token with the scopes ${own.join(', ')} cannot create a token with wider scopes.`,
    {
      hint: 'Log in to create tokens with any scope.',
    },
  )
}

const keyOf = ([sha256, { created_at }]: Entry) => `${created_at} ${sha256.slice(0, 12)}`

function tokenView(
  sha256: string,
  row: TokenRow,
  { current, used }: { current: string | undefined; used: string | undefined },
): Token {
  const id = tokenId(sha256, row)
  const stored = row.last_used_at ?? null
  return {
    id,
    kind: row.only ?? row.kind ?? 'login',
    user: row.user,
    name: row.name ?? '',
    scopes: row.only ? ['monitoring:read'] : [...(row.scopes ?? ['*'])],
    created_at: row.created_at,
    expires_at: row.expires_at,
    last_used_at: used !== undefined && used > (stored ?? '') ? used : stored,
    address: row.address ?? null,
    current: id === current,
  }
}
