// Lists, checks, reads and pins the files of a model on a host path. This is a part of the program in walker.ts.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { limits } from '../../../../contract/api/limits.ts'
import { hasOneModel, projectorsOf } from '../../../../contract/hub/projectors.ts'
import { ggufShard } from '../../../../contract/hub/selection.ts'
import { asUser, type Identity } from './as-user.ts'

export interface HostFile {
  /** Relative to the model's directory. */
  readonly path: string
  readonly bytes: number
  /** Rounded down to a second, because tar and scp preserve no more. */
  readonly mtime_us: number
  /** The host path that its symlinks lead to, if it has any. */
  readonly target?: string | undefined
}

export interface ModelRequest {
  /** The files that must be unchanged. Without them, the model's files are listed. */
  readonly files?: readonly HostFile[]
  /** The bytes of each file to send. */
  readonly range?: { readonly start: number; readonly bytes: number }
}

export interface ModelResult {
  /** The path of the model, which is a snapshot if the request named a repository in a Hugging Face cache. */
  readonly path: string
  readonly directory: string
  readonly files: readonly HostFile[]
  /** Set instead of the files if there are too many. */
  readonly isTooLarge?: boolean
}

/** The walker's access to a model's files. */
export interface ModelAccess {
  /** The directory or file that the policy allows. */
  readonly root: string
  readonly user: Identity | undefined
  /** Resolves a path as for a mount, and calls `work` with its descriptor and its path without symlinks. */
  open<T>(path: string, work: (fd: number, target: string) => T): T
  send(data: Buffer): void
  /** Ends the request because this file differs. */
  changed(): never
}

const chunkBytes = 192 * 1024
/** Bounds the time and memory for the directory around a single GGUF file. */
const maxSiblings = 20_000
/** No runtime loads these, so a model stays usable without them. */
const optionalFile = /\.(md|log|out|err|part|incomplete)$|\.tfevents\./i

/** Answers a request for the file or directory `given`. With `pin`, it mounts the checked files there. */
export function visitModel(
  access: ModelAccess,
  given: string,
  isDirectory: boolean,
  { files, range }: ModelRequest,
  pin: string | undefined,
): ModelResult & { error?: string } {
  // A repository with a directory for each quantization has its projectors at the top.
  const snapshot = /^.*\/snapshots\/[0-9a-f]{40}(?=\/.*\.gguf$)/.exec(given)?.[0]
  const directory = isDirectory ? given : (snapshot ?? path.dirname(given))
  if (!files) return isDirectory ? listDirectory(access, given) : listFile(access, given, directory)
  const draft = pin === undefined ? undefined : new Draft(pin)
  const unchanged = files.filter((file) => {
    try {
      return access.open(`${directory}/${file.path}`, (fd, target) => {
        const now = describe(directory, file.path, fd, target)
        if (now?.bytes !== file.bytes || now.mtime_us !== file.mtime_us || now.target !== file.target)
          access.changed()
        if (range) read(access, fd, range, (data) => access.send(data))
        draft?.add(file.path, fd)
        return true
      })
    } catch (error) {
      if (optionalFile.test(file.path)) return false
      throw error
    }
  })
  return { path: given, directory, files: unchanged, ...draft?.finish() }
}

/** Returns undefined for a directory. */
function describe(directory: string, name: string, fd: number, target: string): HostFile | undefined {
  const stats = fs.fstatSync(fd)
  if (!stats.isFile()) return undefined
  const file = { path: name, bytes: stats.size, mtime_us: Math.floor(stats.mtimeMs / 1000) * 1e6 }
  return target === `${directory}/${name}` ? file : { ...file, target }
}

const fileAt = (access: ModelAccess, directory: string, name: string) =>
  access.open(`${directory}/${name}`, (fd, target) => describe(directory, name, fd, target))

function read(
  { user }: ModelAccess,
  fd: number,
  { start, bytes }: NonNullable<ModelRequest['range']>,
  take: (data: Buffer) => void,
): void {
  asUser(user, () => {
    const opened = fs.openSync(`/proc/self/fd/${fd}`, 'r')
    const chunk = Buffer.alloc(chunkBytes)
    for (let at = 0, size = 1; at < bytes && size; at += size) {
      size = fs.readSync(opened, chunk, 0, Math.min(chunkBytes, bytes - at), start + at)
      take(chunk.subarray(0, size))
    }
    fs.closeSync(opened)
  })
}

/** Returns the names in a directory, without hidden and special files. */
const namesIn = (access: ModelAccess, directory: string): string[] =>
  access.open(directory, (fd) =>
    asUser(access.user, () => {
      const names: string[] = []
      const entries = fs.opendirSync(`/proc/self/fd/${fd}`)
      for (let one, seen = 0; seen++ < maxSiblings && (one = entries.readSync());)
        if (one.isFile() || one.isDirectory() || one.isSymbolicLink()) names.push(one.name)
      entries.closeSync()
      return names.filter((name) => !/^(\.|lost\+found$|__pycache__$)/.test(name))
    }),
  )

/** A GGUF file comes with its other shards and its projectors. */
function listFile(access: ModelAccess, given: string, directory: string): ModelResult {
  const own = path.relative(directory, given)
  const parents = /\.gguf$/i.test(own) ? [...new Set(['.', path.dirname(own)])] : []
  const nearby = parents
    .filter((parent) => path.join(directory, parent).startsWith(access.root))
    .flatMap((parent) => namesIn(access, path.join(directory, parent)).map((name) => path.join(parent, name)))
  const stem = (name: string) => name.replace(ggufShard, '/$2')
  // A fine-tune's repository may have a projector with the base model's name.
  const isRepository = /\/snapshots\/[0-9a-f]{40}$/.test(directory) && hasOneModel(nearby)
  const names = new Set([
    own,
    ...nearby.filter((name) => stem(name) === stem(own)),
    ...projectorsOf(own, nearby).flatMap((one) => (one.isCertain || isRepository ? one.path : [])),
  ])
  if (names.size > limits.hostModelEntries) return { path: given, directory, files: [], isTooLarge: true }
  return {
    path: given,
    directory,
    files: [...names].flatMap((name) => fileAt(access, directory, name) ?? []),
  }
}

function listDirectory(access: ModelAccess, given: string): ModelResult {
  const directory = snapshotOf(access, given)
  const top = namesIn(access, directory)
  // A Trainer's checkpoints lie beside its final model, and are usually deleted later.
  const isFinal = top.some((name) => /\.safetensors$|^(pytorch|adapter)_model.*\.bin$/.test(name))
  const names = top.filter((name) => !(isFinal && /^checkpoint-\d+$/.test(name)))
  const files: HostFile[] = []
  for (const name of names) {
    if (names.length > limits.hostModelEntries || name.length > 500)
      return { path: directory, directory, files: [], isTooLarge: true }
    const file = fileAt(access, directory, name)
    if (file) files.push(file)
    else names.push(...namesIn(access, `${directory}/${name}`).map((child) => `${name}/${child}`))
  }
  return { path: directory, directory, files }
}

/** A repository in a Hugging Face cache has its files in `snapshots/COMMIT`. A download by commit writes no `refs/main`. */
function snapshotOf(access: ModelAccess, directory: string): string {
  if (!path.basename(directory).startsWith('models--') || !namesIn(access, directory).includes('snapshots'))
    return directory
  const commits = namesIn(access, `${directory}/snapshots`)
  let commit = commits.length === 1 ? (commits[0] ?? '') : ''
  if (!commit)
    access.open(`${directory}/refs/main`, (fd) =>
      read(access, fd, { start: 0, bytes: 40 }, (data) => (commit += data.toString())),
    )
  return `${directory}/snapshots/${/^\w+$/.test(commit) ? commit : 'main'}`
}

/** A directory in memory that gets a read-only bind mount for each file. After a failure, it does nothing. */
class Draft {
  readonly #pin: string
  readonly #at: string
  #error: string | undefined

  constructor(pin: string) {
    this.#pin = pin
    this.#at = `${pin}.draft`
    process.umask(0o022)
    this.#mount(this.#at, ['-t', 'tmpfs', '-o', 'size=4k,mode=755', '--make-private', 'tmpfs'])
  }

  add(name: string, fd: number): void {
    this.#mount(`${this.#at}/${name}`, ['-o', 'bind,ro,nosuid,nodev', '/proc/self/fd/3'], fd)
  }

  /** Only a finished tree propagates whole to an engine that has a mount namespace of its own. */
  finish(): { error?: string } {
    this.#mount(this.#pin, ['--rbind', '--make-rprivate', this.#at])
    return this.#error ? { error: this.#error } : {}
  }

  #mount(at: string, args: string[], fd?: number): void {
    if (this.#error) return
    try {
      fs.mkdirSync(fd === undefined ? at : path.dirname(at), { recursive: true })
      if (fd !== undefined) fs.writeFileSync(at, '', { flag: 'wx' })
      execFileSync('mount', ['--no-canonicalize', ...args, at], {
        stdio: ['ignore', 'ignore', 'pipe', fd ?? 'ignore'],
      })
    } catch (error) {
      this.#error = (error as Error).message
    }
  }
}
