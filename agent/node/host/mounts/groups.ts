import { readFile } from 'node:fs/promises'
import type { State } from '../../../state/state.ts'

/** Host groups that give control of the host or expose its credentials. */
const privileged = new Set(
  'root docker disk sudo wheel admin adm shadow kmem lxd incus-admin libvirt'.split(' '),
)

export const isPrivileged = (group: string): boolean => privileged.has(group)

/** Returns a user's supplementary GIDs on this host, and those that are withheld because they are privileged here. */
export async function groupsOf(
  { users }: Pick<State, 'users'>,
  name: string,
  groupFile = '/etc/group',
): Promise<{ groups: number[]; withheld: number[] }> {
  const all = [...new Set(users.get(name)?.groups)]
  const lines = all.length ? (await readFile(groupFile, 'utf8')).split('\n') : []
  const withheld = lines
    .map((line) => line.split(':'))
    .flatMap(([group = '', , gid]) =>
      privileged.has(group) && all.includes(Number(gid)) ? [Number(gid)] : [],
    )
  return { groups: all.filter((gid) => !withheld.includes(gid)), withheld }
}
