import { X509Certificate } from 'node:crypto'
import {
  type Actor,
  type IdentityProvider,
  ProblemError,
  type ProviderCheck,
  type ProviderCheckInput,
  type ProviderInput,
  ProviderName,
  type ProviderSettings,
  type LoginMethod,
} from '../../../contract/index.ts'
import { fieldError, invalid } from '../../../contract/messages/validation.ts'
import { providerContext } from '../../pki/sealer.ts'
import type { IdentityProviderRow } from '../../state/state.ts'
import { authorize } from '../access/authorize.ts'
import { awaitConsistency, type ReadQuery, type ServiceDeps } from '../context.ts'
import { checkProvider } from '../identity/check.ts'
import type { OidcClients } from '../identity/oidc.ts'
import type { ProviderSecrets } from '../identity/secrets.ts'
import { type Page, pageOf, type PageQuery } from '../paging.ts'
import { checkPathParameter } from '../path-parameter.ts'

export function createIdentityProviders(
  { cluster, seal }: ServiceDeps,
  secrets: ProviderSecrets,
  clients: OidcClients,
) {
  const sorted = () =>
    [...cluster.state().identityProviders.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const need = (name: string): IdentityProviderRow => {
    const row = cluster.state().identityProviders.get(name)
    if (row) return row
    throw new ProblemError('not_found', `Identity provider ${name} not found.`, {
      hint: 'Run `submarine admin identity-provider list` to see all identity providers.',
    })
  }
  return {
    /** Lists the identity providers that the login page offers. */
    loginMethods: (): { items: LoginMethod[] } => ({
      items: sorted()
        .filter(({ settings }) => settings.enabled)
        .map(({ name, settings: { kind, title } }) => ({ name, kind, title: title ?? name })),
    }),
    async list(actor: Actor, query: PageQuery & ReadQuery): Promise<Page<IdentityProvider>> {
      authorize(actor, 'cluster:admin')
      await awaitConsistency(cluster, query.consistency)
      return pageOf(sorted(), query, 'ascending', ({ name }) => name, view, cluster.status().applied)
    },
    async get(actor: Actor, name: string, { consistency }: ReadQuery): Promise<IdentityProvider> {
      authorize(actor, 'cluster:admin')
      await awaitConsistency(cluster, consistency)
      return view(need(name))
    },
    async put(
      actor: Actor,
      name: string,
      { settings, secret }: ProviderInput,
      ifVersion?: number,
    ): Promise<IdentityProvider> {
      authorize(actor, 'cluster:admin')
      checkInput(name, settings)
      await cluster.barrier()
      const sealed = typeof secret === 'string' ? await seal(secret, providerContext(name)) : secret
      const secretField = sealed === undefined ? {} : { sealed }
      await cluster.propose(
        { type: 'identityProvider.put', name, settings, ...secretField, if_version: ifVersion },
        actor,
      )
      return view(need(name))
    },
    async delete(actor: Actor, name: string): Promise<void> {
      authorize(actor, 'cluster:admin')
      await cluster.propose({ type: 'identityProvider.delete', name }, actor)
    },
    /** Tests a provider. `origins` are the console addresses, from which the redirect URIs are built. */
    async check(
      actor: Actor,
      name: string,
      input: ProviderCheckInput,
      origins: readonly string[],
    ): Promise<ProviderCheck> {
      authorize(actor, 'cluster:admin')
      await cluster.barrier()
      const row = need(name)
      const found = { row, secret: await secrets.of(row), state: cluster.state(), clients }
      const redirect_uris =
        row.settings.kind === 'oidc'
          ? [...new Set(origins)].map((origin) => `${origin}/api/v2/login/${name}/callback`)
          : []
      return { ...(await checkProvider(found, input)), redirect_uris }
    },
  }
}

/** The view omits the encrypted secret. */
const view = ({ sealed, ...row }: IdentityProviderRow): IdentityProvider => ({
  ...row,
  secret: sealed !== null,
})

function checkInput(name: string, { ca }: ProviderSettings): void {
  checkPathParameter(ProviderName, name, 'provider')
  try {
    if (ca !== undefined) new X509Certificate(ca)
  } catch (cause) {
    throw new ProblemError('invalid_request', 'The CA certificate is not valid.', {
      errors: [fieldError('/settings/ca', invalid('certificates'))],
      cause,
    })
  }
}
