import { type LdapSettings, ProblemError } from '../../../contract/index.ts'
import { type Directory, type LdapAccess, onServer, withDirectory } from './ldap-connection.ts'
import { fillFilter } from './ldap-filter.ts'
import { groupsOf, valuesOf } from './ldap-groups.ts'
import { nameHere, type ExternalUser, shortText } from './external-user.ts'

const defaults = {
  posix: { filter: '(uid={user})', name: 'uid', id: 'entryUUID' },
  // The filter excludes disabled accounts.
  'active-directory': {
    filter:
      '(&(objectCategory=person)(objectClass=user)(sAMAccountName={user})(!(userAccountControl:1.2.840.113556.1.4.803:=2)))',
    name: 'sAMAccountName',
    id: 'objectGUID',
  },
}

/**
 * Returns the user if the password is correct, or undefined for a wrong password or an unknown user. Throws
 * ProblemError `provider_unreachable` or `provider_failed` if the check is not possible.
 */
export async function checkPassword(
  access: LdapAccess,
  user: string,
  password: string,
): Promise<ExternalUser | undefined> {
  // A bind with an empty password is anonymous, and succeeds for any user name.
  if (password === '') return undefined
  return withDirectory(access, async (directory) => {
    const found = await findUser(directory, access.settings, user)
    if (!found) return undefined
    return (await directory.isPassword(found.dn, password)) ? found.externalUser : undefined
  })
}

/** Checks that a server responds, accepts the bind account and has the user base. Throws otherwise. */
export const tryServer = (access: LdapAccess, url: string): Promise<unknown> =>
  onServer(access, url, (directory) => findUser(directory, access.settings, 'a-check'))

/** Looks up a user without checking a password. */
export async function lookUp(access: LdapAccess, user: string): Promise<ExternalUser | undefined> {
  return withDirectory(
    access,
    async (directory) => (await findUser(directory, access.settings, user))?.externalUser,
  )
}

async function findUser(
  directory: Directory,
  settings: LdapSettings,
  user: string,
): Promise<{ dn: string; externalUser: ExternalUser } | undefined> {
  const byDefault = defaults[settings.schema]
  const nameAttribute = settings.name_attribute ?? byDefault.name
  const filter = fillFilter(settings.user_filter ?? byDefault.filter, { user })
  const attributes = [nameAttribute, byDefault.id, 'displayName', 'cn', 'mail', 'memberOf']
  const found = await directory.search(settings.user_base, filter, attributes)
  if (found.length > 1)
    throw new ProblemError(
      'provider_failed',
      `The user name matches ${found.length} entries in the LDAP directory.`,
      {
        hint: 'Ask an admin to narrow user_filter or user_base in the identity provider settings.',
      },
    )
  const [entry] = found
  if (!entry) return undefined
  const [given] = valuesOf(entry, nameAttribute)
  const [id] = valuesOf(entry, byDefault.id)
  if (given === undefined || id === undefined)
    throw new ProblemError(
      'provider_failed',
      `The LDAP entry ${entry.dn} has no ${given === undefined ? nameAttribute : byDefault.id} attribute.`,
    )
  const display = shortText(valuesOf(entry, 'displayName')[0] ?? valuesOf(entry, 'cn')[0], 200)
  const email = shortText(valuesOf(entry, 'mail')[0], 254)
  const externalUser: ExternalUser = {
    id,
    name: nameHere(given, settings.domains),
    ...(display === undefined ? {} : { display_name: display }),
    ...(email === undefined ? {} : { email }),
    groups: await groupsOf(directory, settings, entry, given),
  }
  return { dn: entry.dn, externalUser }
}
