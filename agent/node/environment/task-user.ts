import { chmod, mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { Person } from '../attempt/runtime.ts'

/** The home's path has the UID, so that it never hides a directory of the image or a mount of the host's /home. */
export const homeOf = ({ uid }: Person): string => `/home/u${uid}`

/** Returns the user's name in the container. Programs take `root` for UID 0, so a user with that name cannot have it. */
export function accountOf({ name, uid, hasNumberedAccount }: Person): string {
  const isUsable = /^\w[\w.@-]*$/.test(name) && name !== 'root'
  return isUsable && !hasNumberedAccount ? name : `u${uid}`
}

/** The engine's default PATH for images that set none. */
export const usualPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

/**
 * Returns the variables that describe the task's user; the workload's own variables override them. They redirect
 * caches and settings to a writable home, and add the directory where `pip install` puts programs.
 */
export function personEnvironment(user: Person, path = usualPath): Record<string, string> {
  const home = homeOf(user)
  return {
    HOME: home,
    USER: accountOf(user),
    LOGNAME: accountOf(user),
    PATH: `${home}/.local/bin:${path}`,
    TMPDIR: '/tmp',
    XDG_CACHE_HOME: `${home}/.cache`,
    XDG_CONFIG_HOME: `${home}/.config`,
    XDG_DATA_HOME: `${home}/.local/share`,
    XDG_STATE_HOME: `${home}/.local/state`,
  }
}

/** Returns the container's /etc/passwd with exactly one entry for the user. */
export function withPerson(passwd: string, user: Person): string {
  const shown = user.name.replaceAll(/[^\w.@ -]/g, '_')
  const line = `${accountOf(user)}:x:${user.uid}:${user.uid}:${shown}:${homeOf(user)}:/bin/sh`
  return withOwnLine(passwd, user, line)
}

/** Returns the container's /etc/group with the user's own group and supplementary groups. */
export function withGroup(group: string, user: Person): string {
  let file = withOwnLine(group, user, `${accountOf(user)}:x:${user.uid}:`)
  for (const gid of user.groups ?? []) {
    const lines = file.split('\n').map((line) => line.split(':'))
    const [name = `g${gid}`, , , members] = lines.find((fields) => fields[2] === String(gid)) ?? []
    file = withLine(file, gid, `${name}:x:${gid}:${members ? `${members},` : ''}${accountOf(user)}`)
  }
  return file
}

/** The image's account or group with the user's name is renamed, so that the name leads to the user's own ID. */
function withOwnLine(file: string, user: Person, line: string): string {
  const name = accountOf(user)
  const lines = file.split('\n').map((one) => (one.startsWith(`${name}:`) ? `image-${one}` : one))
  return withLine(lines.join('\n'), user.uid, line)
}

/** Both files have the id in the third column. */
function withLine(file: string, id: number, line: string): string {
  const others = file.split('\n').filter((each) => each !== '' && each.split(':')[2] !== String(id))
  return [...others, line, ''].join('\n')
}

/** The /etc/passwd and /etc/group of an image. */
export interface ImageNames {
  readonly passwd: string
  readonly group: string
}

/** Returns the paths in the attempt's directory that are mounted for its user. */
export const personFiles = (ownDirectory: string) => ({
  home: path.join(ownDirectory, 'home'),
  passwd: path.join(ownDirectory, 'passwd'),
  group: path.join(ownDirectory, 'group'),
})

/**
 * Creates a writable home, and passwd and group files that include the user. They are mounted, because copying them
 * into the container is much slower.
 */
export async function makePerson(ownDirectory: string, user: Person, names: ImageNames): Promise<void> {
  const { home, passwd, group } = personFiles(ownDirectory)
  await mkdir(home, { recursive: true })
  // The agent may be unable to change the owner. This mode is safe, because only the agent can enter the parents.
  await chmod(home, 0o777)
  for (const [file, text] of [
    [passwd, withPerson(names.passwd, user)],
    [group, withGroup(names.group, user)],
  ] as const) {
    await writeFile(file, text)
    await chmod(file, 0o644)
  }
}
