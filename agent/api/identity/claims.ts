import {
  type Configuration,
  fetchUserInfo,
  type TokenEndpointResponse,
  type TokenEndpointResponseHelpers,
} from 'openid-client'
import { type OidcSettings, ProblemError } from '../../../contract/index.ts'
import { nameHere, type ExternalUser, shortText } from './external-user.ts'

type Claims = Readonly<Record<string, unknown>>

const mostGroups = 2000

/** Returns the user described by the ID token. Missing claims are fetched from the UserInfo endpoint. */
export async function userFromTokens(
  settings: OidcSettings,
  configuration: Configuration,
  tokens: TokenEndpointResponse & TokenEndpointResponseHelpers,
): Promise<ExternalUser> {
  const signed = tokens.claims()
  if (!signed) throw new ProblemError('provider_failed', 'The identity provider did not send an id_token.')
  const wanted = [settings.name_claim, settings.groups_claim, 'name', 'email']
  const lacks = wanted.some((name) => claim(signed, name) === undefined)
  const more =
    lacks && configuration.serverMetadata().userinfo_endpoint
      ? await fetchUserInfo(configuration, tokens.access_token, signed.sub)
      : {}
  // The signed claims of the ID token take precedence.
  return toExternalUser(settings, signed.sub, { ...more, ...signed })
}

function toExternalUser(settings: OidcSettings, sub: string, claims: Claims): ExternalUser {
  const given = claim(claims, settings.name_claim)
  if (typeof given !== 'string' || given === '')
    throw new ProblemError(
      'provider_failed',
      `The identity provider did not send the claim ${settings.name_claim}.`,
      {
        hint: 'Ask an admin to change `scopes` or `name_claim` in the identity provider settings.',
      },
    )
  const display = shortText(claims['name'], 200)
  const email = shortText(claims['email'], 254)
  return {
    id: sub,
    name: nameHere(given, settings.domains),
    ...(display === undefined ? {} : { display_name: display }),
    ...(email === undefined ? {} : { email }),
    groups: groupsIn(claim(claims, settings.groups_claim)),
  }
}

/**
 * Returns a claim. `realm_access.roles` means a claim with exactly that name, or else `roles` inside `realm_access`.
 */
export function claim(claims: Claims, name: string): unknown {
  if (Object.hasOwn(claims, name)) return claims[name]
  const [first = '', ...rest] = name.split('.')
  const inner = Object.hasOwn(claims, first) ? claims[first] : undefined
  if (rest.length === 0 || typeof inner !== 'object' || inner === null || Array.isArray(inner))
    return undefined
  return claim(inner as Claims, rest.join('.'))
}

/** Parses a groups claim, which is a list or a single string. Other values are ignored. */
function groupsIn(value: unknown): string[] {
  const all: readonly unknown[] = Array.isArray(value) ? value : value === undefined ? [] : [value]
  const groups = [...new Set(all.filter((one): one is string => typeof one === 'string' && one !== ''))]
  if (groups.length > mostGroups)
    throw new ProblemError(
      'provider_failed',
      `The identity provider returned more than ${mostGroups} groups.`,
    )
  return groups
}
