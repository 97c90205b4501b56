import type { Entry } from 'ldapts'
import { type LdapSettings, ProblemError } from '../../../contract/index.ts'
import type { Directory } from './ldap-connection.ts'
import { fillFilter, leadingValue } from './ldap-filter.ts'

/** Bounds the search in a misconfigured directory. */
const mostGroups = 2000
const deepest = 16

/** Returns all values of an attribute. The attribute name is case-insensitive. */
export function valuesOf(entry: Entry, attribute: string): string[] {
  const key = Object.keys(entry).find((name) => name.toLowerCase() === attribute.toLowerCase())
  const value = key === undefined ? undefined : entry[key]
  const all = value === undefined ? [] : Array.isArray(value) ? value : [value]
  return all.map((one) => (typeof one === 'string' ? one : one.toString('hex'))).filter((text) => text !== '')
}

/** Returns the user's groups, each as a DN and as a short name: `cn=ml,ou=groups,dc=lab` and `ml`. */
export async function groupsOf(
  directory: Directory,
  settings: LdapSettings,
  externalUser: Entry,
  user: string,
): Promise<string[]> {
  const found = new Map<string, string>()
  const add = (dns: readonly string[]): string[] => {
    const fresh = dns.filter((dn) => !found.has(dn.toLowerCase()))
    for (const dn of fresh) found.set(dn.toLowerCase(), dn)
    if (found.size > mostGroups)
      throw new ProblemError('provider_failed', `The LDAP server returned more than ${mostGroups} groups.`, {
        hint: 'Ask an admin to narrow group_base in the identity provider settings.',
      })
    return fresh
  }
  add(valuesOf(externalUser, 'memberOf'))
  if (settings.group_base !== undefined) {
    const direct = await directory.search(
      settings.group_base,
      directFilter(settings, externalUser.dn, user),
      ['1.1'],
    )
    add(direct.map(({ dn }) => dn))
    if (settings.nested && settings.schema === 'posix')
      await climb(directory, settings.group_base, [...found.values()], add)
  }
  return [...found.values()].flatMap((dn) => {
    const short = leadingValue(dn)
    return short === undefined ? [dn] : [dn, short]
  })
}

function directFilter({ schema, nested }: LdapSettings, dn: string, user: string): string {
  // Active Directory follows nested groups itself (LDAP_MATCHING_RULE_IN_CHAIN).
  if (schema === 'active-directory')
    return fillFilter(nested ? '(member:1.2.840.113556.1.4.1941:={dn})' : '(member={dn})', { dn })
  return fillFilter('(|(member={dn})(uniqueMember={dn})(memberUid={user}))', { dn, user })
}

/** Resolves nested groups. Memberships can form cycles. */
async function climb(
  directory: Directory,
  base: string,
  from: readonly string[],
  add: (dns: readonly string[]) => string[],
): Promise<void> {
  let level = from
  for (let depth = 0; level.length > 0 && depth < deepest; depth++) {
    const above: string[] = []
    // Query in batches to save round trips.
    for (let at = 0; at < level.length; at += 50) {
      const any = level
        .slice(at, at + 50)
        .map((dn) => fillFilter('(member={dn})(uniqueMember={dn})', { dn }))
        .join('')
      above.push(...(await directory.search(base, `(|${any})`, ['1.1'])).map(({ dn }) => dn))
    }
    level = add(above)
  }
}
