import type { HostIdentity } from '../../../../contract/cluster/users.ts'
import { ask, failureOf } from '../tool.ts'
import { isPrivileged } from './groups.ts'

/** Returns the fields of each entry that NSS has for the keys. It asks LDAP and sssd too. Throws if they fail. */
async function getent(database: string, keys: readonly string[]): Promise<string[][]> {
  const output = await ask('getent', [database, '--', ...keys], 5000).catch((error: unknown) => {
    // getent(1) exits with 2 if a key is not found.
    if (failureOf(error).code !== 2) throw error
    return failureOf(error).stdout
  })
  return (output ?? '').split('\n').map((line) => line.split(':'))
}

/** Returns this host's account with a name, or null if there is none. Throws if the lookup fails. */
export async function hostAccount(name: string): Promise<HostIdentity | null> {
  // getent takes a name that is a number for a UID.
  const entry = (await getent('passwd', [name])).find(([account]) => account?.toLowerCase() === name)
  if (!entry) return null
  const uid = Number(entry[2])
  const gids = [...new Set((await ask('id', ['-G', '--', name], 5000))?.match(/\d+/g))].slice(0, 1024)
  const names = new Map((await getent('group', [String(uid), ...gids])).map(([group, , gid]) => [gid, group]))
  const groups = gids.map((gid) => {
    const group = names.get(gid) ?? gid
    return { gid: Number(gid), name: group, is_system: isSystemId(Number(gid)) || isPrivileged(group) }
  })
  const foreign = gids.includes(String(uid)) ? undefined : names.get(String(uid))
  return {
    uid,
    is_system: isSystemId(uid),
    groups: groups.toSorted((a, b) => a.gid - b.gid),
    foreign_group: foreign ?? null,
  }
}

/** 65534 is nobody. See https://systemd.io/UIDS-GIDS/. */
export const isSystemId = (id: number) => id < 1000 || id === 65_534 || id === 65_535 || id > 2_147_483_646
