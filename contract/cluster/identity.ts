import { z } from 'zod'
import { isOfHost } from './hosts.ts'
import { line, Name, text, Time } from '../grammar/text.ts'

/** Names that an identity provider cannot have, because they have a special meaning. */
const reserved = new Set(['local', 'public'])

export const ProviderName = Name.refine(
  (name) => !reserved.has(name),
  'the names local and public are reserved',
)

const isLoopback = (host: string) => host === 'localhost' || host === '[::1]' || /^127(\.\d+){3}$/.test(host)

function isDirectoryUrl(value: string): boolean {
  const url = URL.parse(value)
  return (
    url !== null &&
    /^ldaps?:$/.test(url.protocol) &&
    url.hostname !== '' &&
    !isOfHost(url.hostname) &&
    /^\/?$/.test(url.pathname) &&
    url.username + url.password + url.search + url.hash === ''
  )
}

function isIssuer(value: string): boolean {
  const url = URL.parse(value)
  if (!url || isOfHost(url.hostname) || url.search || url.hash || url.username || url.password) return false
  return url.protocol === 'https:' || (url.protocol === 'http:' && isLoopback(url.hostname))
}

const Groups = z.array(line(500).min(1)).max(100)
const Certificates = text(200_000).describe(
  'CA certificates in PEM format. If set, no other CAs are trusted.',
)

/** The fields that all identity providers have. */
const common = {
  title: line(60).optional().describe('Display name. Default: the provider’s name.'),
  enabled: z.boolean().default(true),
  role: z.enum(['member', 'viewer']).default('member').describe('Role that users get at their first login.'),
  admin_groups: Groups.default([]).describe(
    'Members of these groups are admins, and other users of this provider are not. If empty, roles are managed in the cluster.',
  ),
  allowed_groups: Groups.default([]).describe(
    'Only members of these groups can log in. If empty, all users can.',
  ),
  domains: z
    .array(line(253).min(1))
    .max(20)
    .default([])
    .describe(
      'Domains to strip from user names, so that ana@lab.example becomes ana. Names with other domains are rejected.',
    ),
  ca: Certificates.optional(),
  login_hours: z.int().min(1).max(720).default(168).describe('Hours until a login expires.'),
}

const Filter = line(1000).regex(/^\(.*\)$/, 'expected an LDAP filter in parentheses, such as (uid={user})')

export const LdapSettings = z
  .strictObject({
    kind: z.literal('ldap'),
    urls: z
      .array(line(300).refine(isDirectoryUrl, 'expected ldap://HOST[:PORT] or ldaps://HOST[:PORT]'))
      .min(1)
      .max(8)
      .describe('Server URLs, tried in order.'),
    encryption: z
      .enum(['required', 'none'])
      .default('required')
      .describe(
        '`required` uses StartTLS for ldap:// URLs. `none` sends passwords over the network unencrypted.',
      ),
    schema: z
      .enum(['posix', 'active-directory'])
      .default('posix')
      .describe('Type of directory, which determines the default filters and attributes.'),
    bind_dn: line(500).min(1).optional().describe('Account used for searches. Default: anonymous bind.'),
    user_base: line(500).min(1).describe('Base DN for user searches.'),
    user_filter: Filter.refine(
      (filter) => filter.includes('{user}'),
      'expected {user} in the filter',
    ).optional(),
    group_base: line(500)
      .min(1)
      .optional()
      .describe('Base DN for group searches. If not set, only the user’s memberOf attribute is used.'),
    nested: z.boolean().default(false).describe('Include members of nested groups.'),
    name_attribute: line(100).min(1).optional(),
    ...common,
  })
  .meta({ id: 'LdapSettings' })
export type LdapSettings = z.infer<typeof LdapSettings>

export const OidcSettings = z
  .strictObject({
    kind: z.literal('oidc'),
    issuer: line(500).refine(isIssuer, 'expected the provider’s issuer URL, starting with https://'),
    client_id: line(300).min(1),
    scopes: z
      .array(line(100).regex(/^\S+$/, 'expected no spaces'))
      .min(1)
      .max(20)
      .default(['openid', 'profile', 'email']),
    name_claim: line(100).min(1).default('preferred_username'),
    groups_claim: line(100)
      .min(1)
      .default('groups')
      .describe(
        'Claim that lists the user’s groups. Use a.b for a nested claim; a claim literally named a.b takes precedence.',
      ),
    end_session: z
      .boolean()
      .default(true)
      .describe('Also log out of the provider when logging out of the console.'),
    ...common,
  })
  .refine(({ scopes }) => scopes.includes('openid'), {
    path: ['scopes'],
    error: 'must include openid',
  })
  .meta({ id: 'OidcSettings' })
export type OidcSettings = z.infer<typeof OidcSettings>

export const ProviderSettings = z.discriminatedUnion('kind', [LdapSettings, OidcSettings])
export type ProviderSettings = z.infer<typeof ProviderSettings>

export const ProviderInput = z
  .strictObject({
    settings: ProviderSettings,
    secret: z
      .string()
      .min(1)
      .max(1024)
      .nullable()
      .optional()
      .describe(
        'Password of bind_dn, or the client secret. Omit it to leave it unchanged, or use null to remove it.',
      ),
  })
  .meta({ id: 'IdentityProviderInput' })
export type ProviderInput = z.infer<typeof ProviderInput>

export const IdentityProvider = z
  .object({
    name: Name,
    settings: ProviderSettings,
    secret: z.boolean().describe('Whether a secret is stored. The secret itself is never returned.'),
    added_at: Time,
    added_by: z.string(),
    resource_version: z.int().min(0),
  })
  .meta({ id: 'IdentityProvider' })
export type IdentityProvider = z.infer<typeof IdentityProvider>

/** An identity provider as shown on the login page. */
export const LoginMethod = z
  .object({
    name: Name,
    kind: z
      .enum(['ldap', 'oidc'])
      .describe('`ldap`: log in here with a password. `oidc`: log in on the provider’s site.'),
    title: z.string(),
  })
  .meta({ id: 'LoginMethod' })
export type LoginMethod = z.infer<typeof LoginMethod>

export const ProviderCheckInput = z
  .strictObject({
    user: line(200).min(1).optional().describe('LDAP only: user to look up.'),
    password: z.string().min(1).max(1024).optional().describe('LDAP only: password to test for that user.'),
  })
  .meta({ id: 'IdentityProviderCheckInput' })
export type ProviderCheckInput = z.infer<typeof ProviderCheckInput>

export const ProviderCheck = z
  .object({
    ok: z.boolean(),
    steps: z.array(z.object({ what: z.string(), ok: z.boolean(), message: z.string() })),
    user: z
      .object({ name: z.string(), groups: z.array(z.string()), teams: z.array(z.string()), role: z.string() })
      .nullable()
      .describe('The account that the user would get.'),
    redirect_uris: z
      .array(z.string())
      .describe(
        'OpenID Connect only: redirect URIs to register with the provider, one for each console address in use.',
      ),
  })
  .meta({ id: 'IdentityProviderCheck' })
export type ProviderCheck = z.infer<typeof ProviderCheck>

/** A device login, which the user confirms in a browser on any machine. */
export const DeviceLogin = z
  .object({
    verification_uri: z.string(),
    verification_uri_complete: z.string().nullable(),
    user_code: z.string().describe('Code to enter at the verification URI.'),
    interval: z.int().describe('Minimum time between polls, in seconds.'),
    expires_at: Time,
    handle: z.string().describe('Opaque value to send when polling.'),
  })
  .meta({ id: 'DeviceLogin' })
export type DeviceLogin = z.infer<typeof DeviceLogin>
