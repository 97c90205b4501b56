import { ProblemError } from '../../../contract/index.ts'
import type { IdentityProviderRow, State } from '../../state/state.ts'
import type { ServiceDeps } from '../context.ts'
import { RateLimited } from '../access/back-off.ts'
import { checkPassword } from '../identity/ldap.ts'
import type { ExternalUser } from '../identity/external-user.ts'
import type { ProviderSecrets } from '../identity/secrets.ts'

/** Limits the logins that can pile up behind a slow directory. */
const mostAtOnce = 64

export interface Vouched {
  readonly provider: IdentityProviderRow
  readonly externalUser: ExternalUser
}

export type Directories = ReturnType<typeof createDirectories>

/** Creates the password check against the configured LDAP directories. */
export function createDirectories({ cluster }: ServiceDeps, secrets: ProviderSecrets) {
  let working = 0
  return {
    /**
     * Returns the LDAP user with this name and password. Throws if none was found and a directory could not be checked.
     */
    async check(user: string, password: string): Promise<Vouched | undefined> {
      const candidates = toAsk(cluster.state(), user)
      if (candidates.length === 0 || password === '') return undefined
      if (working >= mostAtOnce) throw new RateLimited('Too many logins are in progress.', 1)
      working++
      try {
        return await firstOf(candidates, secrets, { user, password })
      } finally {
        working--
      }
    },
  }
}

/** Returns the directories to search: none for a local user, their own for a known user, and otherwise all. */
function toAsk({ users, identityProviders }: State, user: string): IdentityProviderRow[] {
  const row = users.get(user)
  if (row && row.source === undefined) return []
  return [...identityProviders.values()]
    .filter(
      ({ name, settings }) => settings.kind === 'ldap' && settings.enabled && (!row || row.source === name),
    )
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
}

async function firstOf(
  providers: readonly IdentityProviderRow[],
  secrets: ProviderSecrets,
  { user, password }: { user: string; password: string },
): Promise<Vouched | undefined> {
  let firstError: ProblemError | undefined
  for (const provider of providers) {
    const { settings } = provider
    if (settings.kind !== 'ldap') continue
    try {
      const externalUser = await checkPassword(
        { settings, secret: await secrets.of(provider) },
        user,
        password,
      )
      if (externalUser) return { provider, externalUser }
    } catch (error) {
      // The password was not rejected, so try the next directory.
      if (!(error instanceof ProblemError) || error.code === 'bad_credentials') throw error
      firstError ??= error
    }
  }
  if (firstError) throw firstError
  return undefined
}
