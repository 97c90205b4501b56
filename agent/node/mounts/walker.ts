// A program that resolves host paths and pins them with bind mounts. It is a process of its own because it changes its
// UID, and because a dead NFS server blocks it. It reads a `WalkerInput` from stdin and prints `WalkerLine`s.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import type { PathStatus } from '../../state/rows/cluster.ts'

export interface PathRequest {
  /** The directory that the policy allows, and the path at or below it. */
  readonly root: string
  readonly path: string
  /** The user who must be able to reach the path from `root`. The default is the agent's. */
  readonly user?: { readonly uid: number; readonly groups: readonly number[] } | undefined
  /** A path to create, and to bind-mount the result on. */
  readonly pin?: string | undefined
}

export interface PathResult {
  readonly status: PathStatus
  /** If it was found: its path without symlinks, and its type. */
  readonly real?: string
  readonly isDirectory?: boolean
  /** Why it could not be pinned. */
  readonly error?: string
}

export interface WalkerInput {
  readonly requests: readonly PathRequest[]
  /** Directories that a result must neither be in nor contain. */
  readonly forbidden: readonly string[]
}

/** Each request prints the paths that it is about to touch, and then its result. */
export type WalkerLine = { readonly at: string } | PathResult

/** Opens a location without reading it. Node has no constant for it; see open(2). */
const O_PATH = 0o10000000
const mostLinks = 40
const agentUid = process.geteuid?.() ?? 0

class Refused extends Error {
  readonly status: PathStatus
  constructor(status: PathStatus) {
    super(status)
    this.status = status
  }
}

const print = (line: WalkerLine) => fs.writeSync(1, `${JSON.stringify(line)}\n`)
const partsOf = (path: string) => path.split('/').filter((part) => part !== '' && part !== '.')
const isWithin = (path: string, directory: string) => `${path}/`.startsWith(directory.replace(/\/?$/, '/'))

/** Walks a path one component at a time through open descriptors, so that a rename cannot redirect it. */
class Walk {
  /** Descriptors of the directories from / to the current location. */
  readonly #stack = [fs.openSync('/', O_PATH)]
  #links = 0
  /** Set once the allowed directory is reached: its depth, and the absolute paths that name it. */
  #root: { readonly depth: number; readonly names: readonly string[] } | undefined

  get fd(): number {
    return this.#stack.at(-1) ?? -1
  }

  get real(): string {
    return fs.readlinkSync(`/proc/self/fd/${this.fd}`)
  }

  /** From here on, the walk cannot leave the current location. */
  confine(name: string): void {
    this.#root = { depth: this.#stack.length, names: [name, this.real] }
  }

  follow(path: string): void {
    for (const part of partsOf(path))
      if (part !== '..') this.#enter(part)
      else if (this.#stack.length === this.#root?.depth) throw new Refused('symlink')
      else this.closeTo(Math.max(1, this.#stack.length - 1))
  }

  closeTo(depth: number): void {
    for (const fd of this.#stack.splice(depth)) fs.closeSync(fd)
  }

  #enter(name: string): void {
    const entry = `/proc/self/fd/${this.fd}/${name}`
    this.#stack.push(openEntry(entry))
    const stats = fs.fstatSync(this.fd)
    if (!stats.isSymbolicLink()) return
    const isAdmins = stats.uid === 0 || stats.uid === agentUid
    if (++this.#links > mostLinks || !(this.#root || isAdmins)) throw new Refused('symlink')
    this.closeTo(this.#stack.length - 1)
    const target = fs.readlinkSync(entry)
    if (!target.startsWith('/')) return this.follow(target)
    const base = this.#root ? this.#root.names.find((one) => isWithin(target, one)) : ''
    if (base === undefined) throw new Refused('symlink')
    this.closeTo(this.#root?.depth ?? 1)
    this.follow(target.slice(base.length))
  }
}

function openEntry(entry: string): number {
  const flags = O_PATH | fs.constants.O_NOFOLLOW
  try {
    // O_DIRECTORY triggers automounts.
    return fs.openSync(entry, flags | fs.constants.O_DIRECTORY)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOTDIR') throw error
    return fs.openSync(entry, flags)
  }
}

/** Runs `work` with a user's permissions. Otherwise a mount would bypass the mode of the directories above it. */
function asUser(user: PathRequest['user'], work: () => void): void {
  if (!user || agentUid !== 0) return work()
  process.setgroups?.([...user.groups])
  process.setegid?.(user.uid)
  process.seteuid?.(user.uid)
  try {
    work()
  } finally {
    process.seteuid?.(0)
    process.setegid?.(0)
    process.setgroups?.([])
  }
}

function resolve(walk: Walk, { root, path, user }: PathRequest, forbidden: readonly string[]): PathResult {
  print({ at: root })
  walk.follow(root)
  walk.confine(root)
  // Unlike a lookup, statfs is never answered from a cache, so it shows that the server is alive.
  const ping = () => void fs.statfsSync(`/proc/self/fd/${walk.fd}`)
  ping()
  let at = root
  asUser(user, () => {
    for (const part of partsOf(path.slice(root.length))) {
      print({ at: (at += `/${part}`) })
      walk.follow(part)
      ping()
    }
  })
  const [stats, real] = [fs.fstatSync(walk.fd), walk.real]
  const isForbidden = forbidden.some((one) => isWithin(real, one) || isWithin(one, real))
  if (isForbidden || !(stats.isDirectory() || stats.isFile())) return { status: 'forbidden' }
  return { status: 'found', real, isDirectory: stats.isDirectory() }
}

function pin(fd: number, at: string, found: PathResult): PathResult {
  try {
    if (found.isDirectory) fs.mkdirSync(at)
    else fs.writeFileSync(at, '', { flag: 'wx' })
    // A private mount does not pass its unmount on to the host's own submounts.
    execFileSync('mount', ['--no-canonicalize', '--rbind', '--make-rprivate', '/proc/self/fd/3', at], {
      stdio: ['ignore', 'ignore', 'pipe', fd],
    })
    return found
  } catch (error) {
    return { ...found, error: (error as Error).message }
  }
}

function handle(request: PathRequest, forbidden: readonly string[]): PathResult {
  const walk = new Walk()
  try {
    const result = resolve(walk, request, forbidden)
    return request.pin && result.status === 'found' ? pin(walk.fd, request.pin, result) : result
  } catch (error) {
    if (error instanceof Refused) return { status: error.status }
    const { code = '' } = error as NodeJS.ErrnoException
    if (['EACCES', 'EPERM'].includes(code)) return { status: 'denied' }
    return {
      status: ['ENOENT', 'ENOTDIR', 'ENAMETOOLONG', 'EINVAL'].includes(code) ? 'missing' : 'unresponsive',
    }
  } finally {
    walk.closeTo(0)
  }
}

const input = JSON.parse(fs.readFileSync(0, 'utf8')) as WalkerInput
for (const request of input.requests) print(handle(request, input.forbidden))
