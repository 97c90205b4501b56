import { ProblemError, type LoginReply } from '../../../contract/index.ts'
import { randomBytes } from 'node:crypto'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { newToken } from '../../pki/crypto/seal.ts'
import type { IdentityProviderRow } from '../../state/state.ts'
import type { ExternalUser } from '../identity/external-user.ts'
import { programName } from '../workloads/program-name.ts'

const loginHours = 30 * 24

/** The address and client program of a login. */
export interface Origin {
  readonly address: string
  /** The User-Agent header. */
  readonly program?: string | undefined
}

/** Creates a login for a user who has already been authenticated. */
export async function logInAs(
  cluster: Cluster,
  user: string,
  { address, program }: Origin,
  now: number,
  hours = loginHours,
): Promise<LoginReply> {
  const row = cluster.state().users.get(user)
  if (!row) throw new ProblemError('bad_credentials')
  if (row.disabled)
    throw new ProblemError('forbidden', `The account of ${user} is disabled.`, {
      hint: 'Ask an admin to enable it.',
    })
  const { token, sha256 } = newToken()
  const expires_at = new Date(now + hours * 3_600_000).toISOString()
  const more = {
    id: newTokenId(),
    address: address.slice(0, 64),
    ...(program ? { name: programName(program) } : {}),
  }
  await cluster.propose(
    { type: 'token.create', sha256, user, expires_at, ...more },
    { kind: 'user', name: row.name, role: row.role },
  )
  const { role, must_change } = row
  return { user, role, token, expires_at, ...(must_change ? { must_change } : {}) }
}

/** Creates or updates a user who was authenticated by an identity provider, and logs them in. */
export async function admit(
  cluster: Cluster,
  provider: IdentityProviderRow,
  { id, ...externalUser }: ExternalUser,
  { origin, now }: { readonly origin: Origin; readonly now: number },
): Promise<LoginReply> {
  const { name } = await cluster.propose(
    { type: 'user.sync', provider: provider.name, external_id: id, ...externalUser },
    { kind: 'system' },
  )
  return logInAs(cluster, name, origin, now, provider.settings.login_hours)
}

/** Returns a new public token ID. */
export const newTokenId = (): string => `tok-${randomBytes(6).toString('hex')}`
