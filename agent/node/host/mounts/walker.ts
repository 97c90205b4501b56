// A program that resolves host paths and shared volumes, and pins them with bind mounts. It is a process of its own because
// it changes its UID, and because a dead NFS server blocks it.
// It reads a `WalkerInput` from stdin and prints `WalkerLine`s.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import type { PathStatus } from '../../../state/nodes/rows.ts'
import { agentUid, asUser, type Identity } from './as-user.ts'
import { type Hidden, isExposed, pinWithout } from './hide.ts'
import { openVolume, type VolumeRequest, type VolumeResult } from './volume-steps.ts'
import { type ModelAccess, type ModelRequest, type ModelResult, visitModel } from './model-steps.ts'

export interface PathRequest {
  /** The directory that the policy allows, and the path at or below it. */
  readonly root: string
  readonly path: string
  /** The user who must be able to reach the path from `root`. The default is the agent's. */
  readonly user?: Identity | undefined
  /** A path to create, and to bind-mount the result on. */
  readonly pin?: string | undefined
  readonly read_only?: boolean
  /** Makes the result a volume in `root`. */
  readonly volume?: VolumeRequest
  /** Makes the result the files of a model. */
  readonly model?: ModelRequest
}

export interface PathResult extends VolumeResult {
  readonly status: PathStatus
  /** If it was found: its path without symlinks, and its type. */
  readonly real?: string
  readonly isDirectory?: boolean
  /** If it was denied: the file or directory that the user cannot access. */
  readonly owner?: Pick<fs.Stats, 'uid' | 'gid' | 'mode'> & { readonly isDirectory: boolean }
  /** The relative paths of the store directories below it. Only its pin hides them. */
  readonly hidden?: readonly string[]
  /** Why it could not be pinned. */
  readonly error?: string
  readonly model?: ModelResult
  /** The path of the model's file that the status is about. */
  readonly file?: string
}

export interface WalkerInput {
  readonly requests: readonly PathRequest[]
  /** Directories that a result must neither be in nor contain. */
  readonly forbidden: readonly string[]
  /** Directories that a result must not be in, but may contain. */
  readonly hidden: readonly Hidden[]
}

/** Each request prints the paths that it is about to touch, the data that it reads in base64, and then its result. */
export type WalkerLine = { readonly at: string; readonly base64?: string } | PathResult

/** Opens a location without reading it. Node has no constant for it; see open(2). */
const O_PATH = 0o10000000
const mostLinks = 40

class Refused extends Error {
  readonly status: PathStatus
  constructor(status: PathStatus) {
    super(status)
    this.status = status
  }
}

class FileRefused extends Error {
  readonly result: PathResult
  constructor(result: PathResult) {
    super(result.status)
    this.result = result
  }
}

const print = (line: WalkerLine) => fs.writeFileSync(1, `${JSON.stringify(line)}\n`)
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

  /** The location below the allowed directory's own name, which is the same on every node. */
  get target(): string {
    const [name = '', real = ''] = this.#root?.names ?? []
    return name + this.real.slice(real.length)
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

  /** Moves to an entry of the current directory, without following it if it is a symlink. Returns its descriptor. */
  open(name: string): number {
    const entry = `/proc/self/fd/${this.fd}/${name}`
    try {
      this.#stack.push(openEntry(entry))
    } catch (error) {
      if (this.#root || (error as NodeJS.ErrnoException).code !== 'EACCES') throw error
      // An admin chose this path, but a server that squashes root lets only others pass.
      const { uid, gid } = fs.fstatSync(this.fd)
      this.#stack.push(asUser({ uid, gid }, () => openEntry(entry)))
    }
    return this.fd
  }

  #enter(name: string): void {
    const entry = `/proc/self/fd/${this.fd}/${name}`
    this.open(name)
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

/** Unlike a lookup, statfs is never answered from a cache, so it shows that the server is alive. */
const ping = (fd: number) => void fs.statfsSync(`/proc/self/fd/${fd}`)

async function resolve(walk: Walk, request: PathRequest, input: WalkerInput): Promise<PathResult> {
  const { root, volume } = request
  print({ at: root })
  walk.follow(root)
  walk.confine(root)
  const { fd } = walk
  ping(fd)
  if (volume) {
    const storage = {
      fd,
      enter: (name: string) => walk.open(name),
      ping: () => (print({ at: root }), ping(fd)),
    }
    return { status: 'found', isDirectory: true, ...(await openVolume(storage, volume)) }
  }
  const found = descend(walk, request, input, (at) => print({ at }))
  if (!request.model || !found.real) return found
  const access = modelAccess(request, input)
  const { error, ...model } = visitModel(
    access,
    request.path,
    !!found.isDirectory,
    request.model,
    request.pin,
  )
  return { status: 'found', model, ...(error && { error }) }
}

/** Each file gets a walk of its own. One that hangs blocks `PATH:`, which means the model but no mount. */
function modelAccess(request: PathRequest, input: WalkerInput): ModelAccess {
  const { root, user } = request
  const at = `${request.path}:`
  return {
    root,
    user,
    send: (data) => print({ at, base64: data.toString('base64') }),
    changed() {
      throw new Refused('changed')
    },
    open(path, work) {
      const walk = new Walk()
      try {
        print({ at })
        if (!isWithin(path, root)) throw new Refused('forbidden')
        walk.follow(root)
        walk.confine(root)
        const { status } = descend(walk, { root, path, user }, input)
        // The directory around a file is only listed, so it may also contain the agent's data directory.
        if (status !== 'found' && !(at.startsWith(`${path}/`) && fs.fstatSync(walk.fd).isDirectory()))
          throw new Refused(status)
        return work(walk.fd, walk.target)
      } catch (error) {
        throw new FileRefused({ ...failure(walk, error), file: path })
      } finally {
        walk.closeTo(0)
      }
    },
  }
}

/** Walks from the allowed directory to the path. */
function descend(
  walk: Walk,
  { root, path, user }: PathRequest,
  input: WalkerInput,
  announce?: (at: string) => void,
): PathResult {
  let at = root
  // With the agent's permissions, a mount would bypass the mode of the directories above it.
  asUser(user, () => {
    for (const part of partsOf(path.slice(root.length))) {
      announce?.((at += `/${part}`))
      walk.follow(part)
      ping(walk.fd)
    }
    if (user) tryReading(walk.fd)
  })
  const stats = fs.fstatSync(walk.fd)
  const real = walk.real
  const overlaps = (one: string) => isWithin(real, one) || isWithin(one, real)
  const stores = input.hidden.filter((one) => overlaps(one.path) && isExposed(one))
  // Only root can mount something over them.
  const isForbidden =
    input.forbidden.some(overlaps) || stores.some((one) => agentUid !== 0 || isWithin(real, one.path))
  if (isForbidden || !(stats.isDirectory() || stats.isFile())) return { status: 'forbidden' }
  const hidden = stores.map((one) => one.path.slice(real.length + 1))
  return { status: 'found', real, isDirectory: stats.isDirectory(), ...(hidden.length && { hidden }) }
}

/** Throws EACCES if a directory cannot be entered, or a file cannot be read. */
function tryReading(fd: number): void {
  const stats = fs.fstatSync(fd)
  if (stats.isDirectory()) fs.closeSync(fs.openSync(`/proc/self/fd/${fd}/.`, O_PATH))
  else if (stats.isFile()) fs.closeSync(fs.openSync(`/proc/self/fd/${fd}`, 'r'))
}

function denied(fd: number): PathResult {
  try {
    const stats = fs.fstatSync(fd)
    const { uid, gid, mode } = stats
    return { status: 'denied', owner: { uid, gid, mode, isDirectory: stats.isDirectory() } }
  } catch {
    // A server that requires Kerberos refuses this too.
    return { status: 'denied' }
  }
}

function pin(fd: number, target: string, found: PathResult, isReadOnly?: boolean): PathResult {
  const at = found.hidden ? `${target}.draft` : target
  try {
    if (found.isDirectory) fs.mkdirSync(at)
    else fs.writeFileSync(at, '', { flag: 'wx' })
    // A private mount does not pass its unmount on to the host's own submounts.
    execFileSync('mount', ['--no-canonicalize', '--rbind', '--make-rprivate', '/proc/self/fd/3', at], {
      stdio: ['ignore', 'ignore', 'pipe', fd],
    })
    if (found.hidden) pinWithout(found.hidden, at, target, isReadOnly)
    return found
  } catch (error) {
    return { ...found, error: (error as Error).message }
  }
}

function failure(walk: Walk, error: unknown): PathResult {
  if (error instanceof FileRefused) return error.result
  if (error instanceof Refused) return { status: error.status }
  const { code = '' } = error as NodeJS.ErrnoException
  if (['EACCES', 'EPERM'].includes(code)) return denied(walk.fd)
  return {
    status: ['ENOENT', 'ENOTDIR', 'ENAMETOOLONG', 'EINVAL'].includes(code) ? 'missing' : 'unresponsive',
  }
}

async function handle(request: PathRequest, input: WalkerInput): Promise<PathResult> {
  const walk = new Walk()
  try {
    const result = await resolve(walk, request, input)
    return request.pin && result.status === 'found' && !result.refusal && !request.model
      ? pin(walk.fd, request.pin, result, request.read_only)
      : result
  } catch (error) {
    return failure(walk, error)
  } finally {
    walk.closeTo(0)
  }
}

const input = JSON.parse(fs.readFileSync(0, 'utf8')) as WalkerInput
for (const request of input.requests) print(await handle(request, input))
