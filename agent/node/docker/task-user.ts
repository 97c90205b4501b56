import { hash } from 'node:crypto'
import { chmod, mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import type Docker from 'dockerode'
import { Parser } from 'tar'
import type { Person } from '../runtime.ts'
import { hasOwnCache } from './cache.ts'
import { gone, statusOf } from './engine.ts'
import { helperLimits } from './helper-limits.ts'
import type { Owner } from './owner.ts'

/** The name under which the container knows its user: what an image calls its own people cannot be in its way. */
const accountOf = ({ uid }: Person) => `u${uid}`
export const homeOf = (person: Person): string => `/home/${accountOf(person)}`

/** Where an image says nothing, the engine takes this. */
const usualPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

/**
 * Returns the variables that describe the task's user; the workload's own variables override them. They redirect
 * caches and settings to a writable home, and add the directory where `pip install` puts programs.
 */
export function personEnvironment(person: Person, path = usualPath): Record<string, string> {
  const home = homeOf(person)
  return {
    HOME: home,
    USER: accountOf(person),
    LOGNAME: accountOf(person),
    PATH: `${home}/.local/bin:${path}`,
    TMPDIR: '/tmp',
    XDG_CACHE_HOME: `${home}/.cache`,
    XDG_CONFIG_HOME: `${home}/.config`,
    XDG_DATA_HOME: `${home}/.local/share`,
    XDG_STATE_HOME: `${home}/.local/state`,
  }
}

/** Returns the container's /etc/passwd with exactly one entry for the user. */
export function withPerson(passwd: string, person: Person): string {
  const shown = person.name.replaceAll(/[^\w.@ -]/g, '_')
  const line = `${accountOf(person)}:x:${person.uid}:${person.uid}:${shown}:${homeOf(person)}:/bin/sh`
  return withLine(passwd, person.uid, line)
}

/** Returns the container's /etc/group with the user's own group and supplementary groups. */
export function withGroup(group: string, person: Person): string {
  let file = withLine(group, person.uid, `${accountOf(person)}:x:${person.uid}:`)
  for (const gid of person.groups ?? []) {
    const lines = file.split('\n').map((line) => line.split(':'))
    const [name = `g${gid}`, , , members] = lines.find((fields) => fields[2] === String(gid)) ?? []
    file = withLine(file, gid, `${name}:x:${gid}:${members ? `${members},` : ''}${accountOf(person)}`)
  }
  return file
}

/** Both files have the id in the third column. */
function withLine(file: string, id: number, line: string): string {
  const others = file.split('\n').filter((each) => each !== '' && each.split(':')[2] !== String(id))
  return [...others, line, ''].join('\n')
}

/** The users, groups and PATH of an image. */
export interface ImageNames {
  readonly passwd: string
  readonly group: string
  readonly path?: string
  /** Root's cache comes with the image, and the user's cache must not hide it. */
  readonly ownCache?: boolean
}

/** Returns the paths in the attempt's directory that are mounted for its user. */
export const personFiles = (ownFolder: string) => ({
  home: path.join(ownFolder, 'home'),
  passwd: path.join(ownFolder, 'passwd'),
  group: path.join(ownFolder, 'group'),
})

/**
 * Creates a writable home, and passwd and group files that include the user. They are mounted, because copying them
 * into the container is much slower.
 */
export async function makePerson(ownFolder: string, person: Person, names: ImageNames): Promise<void> {
  const { home, passwd, group } = personFiles(ownFolder)
  await mkdir(home, { recursive: true })
  // Where the folder cannot be given to the person; nobody but the agent passes above it.
  await chmod(home, 0o777)
  for (const [file, text] of [
    [passwd, withPerson(names.passwd, person)],
    [group, withGroup(names.group, person)],
  ] as const) {
    await writeFile(file, text)
    await chmod(file, 0o644)
  }
}

/** Reads the users and groups of each image once, from a container that is never started. */
export class NamesOfImages {
  readonly #known = new Map<string, Promise<ImageNames>>()

  of(docker: Docker, image: string, owner: Owner): Promise<ImageNames> {
    const known = this.#known.get(image)
    if (known) return known
    const reading = readNames(docker, image, owner)
    this.#known.set(image, reading)
    reading.catch(() => this.#known.delete(image))
    return reading
  }
}

async function readNames(docker: Docker, image: string, { cluster, node }: Owner): Promise<ImageNames> {
  const whose = hash('sha256', `${cluster}/${node}/${image}`).slice(0, 24)
  const name = `sdc-names-${whose}`
  const make = () =>
    docker.createContainer({
      name,
      Image: image,
      Cmd: ['none'],
      Entrypoint: [],
      // The image's own labels would be inherited, and could make this container pass for a task.
      Labels: { 'submarine.cluster': 'none' },
      HostConfig: { ...helperLimits, NetworkMode: 'none' },
    })
  const container = await make().catch(async (error: unknown) => {
    if (statusOf(error) !== 409) throw error
    // Left by an agent that was killed.
    await docker.getContainer(name).remove({ force: true, v: true }).catch(gone)
    return make()
  })
  try {
    const passwd = await readText(container, '/etc/passwd')
    const { Config } = await container.inspect()
    const path = Config.Env?.find((each) => each.startsWith('PATH='))?.slice('PATH='.length)
    const ownCache = await hasOwnCache(container, Config.Env ?? [])
    return { passwd, ownCache, group: await readText(container, '/etc/group'), ...(path ? { path } : {}) }
  } finally {
    await container.remove({ force: true, v: true }).catch(gone)
  }
}

const mostText = 1 << 20

/** A file of a container; empty where there is none, or none that is a small file. */
async function readText(container: Docker.Container, file: string): Promise<string> {
  let archive: NodeJS.ReadableStream
  try {
    archive = await container.getArchive({ path: file })
  } catch (error) {
    if (statusOf(error) === 404) return ''
    throw error
  }
  let found = ''
  const parser = new Parser({ filter: (_path, of) => 'size' in of && (of.size ?? 0) <= mostText })
  const reading: Promise<void>[] = []
  parser.on('entry', (one) => {
    reading.push(text(one as unknown as NodeJS.ReadableStream).then((read) => void (found ||= read)))
  })
  for await (const chunk of archive) parser.write(chunk as Buffer)
  parser.end()
  await Promise.all(reading)
  return found
}
