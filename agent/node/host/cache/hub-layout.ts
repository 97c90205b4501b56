// The cache layout of huggingface_hub: https://huggingface.co/docs/huggingface_hub/guides/manage-cache
import { lchown, mkdir, readlink, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { anyWeights } from '../../../../contract/hub/selection.ts'
import { limits } from '../../../../contract/index.ts'
import { Directory } from '../../../store/trees/directory.ts'
import { ask } from '../tool.ts'

/** One imported commit, or a part of it. */
export interface MountedCommit {
  /** OWNER/NAME@VERSION. */
  readonly model: string
  readonly names: readonly string[]
  readonly commit: string
  readonly revision: string
  /** Set if neither the task's owner nor an admin has imported it. */
  readonly isForeign?: boolean
  /** `path` is in the repository, and `location` is where the task sees the node's copy. */
  readonly files: readonly { readonly path: string; readonly sha256: string; readonly location: string }[]
}

export const repositoryDirectory = (name: string): string => `models--${name.replace('/', '--')}`

/** Returns the commit that a task gets offline if it names no revision. */
export function defaultCommit(all: readonly MountedCommit[], name: string): string | undefined {
  const named = all.filter(({ names }) => names.includes(name))
  const trusted = named.filter(({ isForeign }) => !isForeign)
  return (trusted.find(({ revision }) => revision === 'main') ?? trusted[0] ?? named[0])?.commit
}

function unlessTaken(error: NodeJS.ErrnoException): false {
  if (error.code === 'EEXIST' || error.code === 'ENOTDIR') return false
  throw error
}

/**
 * Writes a cache of symlinks into a new directory. Its blobs are named by their SHA-256, which is the ETag of a large file,
 * so the library also finds them for other commits. If two entries need the same path, the first one gets it.
 */
export async function writeHubCache(root: string, all: readonly MountedCommit[]): Promise<void> {
  const links = new Map<string, string>()
  const refs = new Map<string, string>()
  for (const { names, commit, revision, files } of all.toReversed())
    for (const name of names) {
      const repository = path.join(root, repositoryDirectory(name))
      if (revision !== commit) refs.set(path.join(repository, 'refs', revision), commit)
      refs.set(path.join(repository, 'refs/main'), defaultCommit(all, name) ?? commit)
      for (const file of files) {
        const blob = path.join(repository, 'blobs', file.sha256)
        const pointer = path.join(repository, 'snapshots', commit, path.join('/', file.path))
        links.set(blob, file.location).set(pointer, path.relative(path.dirname(pointer), blob))
        // A task can mount thousands of files with long paths, and Raft shares this thread.
        await setImmediate()
      }
    }
  // All directories come first, so that no path can lead through one of the links.
  for (const directory of new Set([...links.keys(), ...refs.keys()].map((at) => path.dirname(at))))
    await mkdir(directory, { recursive: true })
  for (const [at, commit] of refs) await writeFile(at, commit, { flag: 'wx' }).catch(unlessTaken)
  for (const [at, target] of links) await symlink(target, at).catch(unlessTaken)
}

/**
 * Mounts a user's cache at `pin`, with the repositories `names` of the task's cache `root` on top. Other tasks can change
 * the user's cache meanwhile, so mount points are opened without following symlinks. Throws if one is not a directory.
 */
export async function pinWithRepositories(
  { cache, root, pin }: Record<'cache' | 'root' | 'pin', string>,
  names: Iterable<string>,
  uid: number,
): Promise<void> {
  const mount = async (...words: string[]) => {
    if ((await ask('mount', ['--no-canonicalize', ...words])) === undefined)
      throw new Error('mount not found')
  }
  const pathOf = ({ handle }: Directory) => `/proc/${process.pid}/fd/${handle.fd}/.`
  // Only a finished tree propagates whole to an engine that has a mount namespace of its own.
  const draft = `${pin}.draft`
  await mkdir(draft)
  await mount('--bind', '--make-private', cache, draft)
  await using top = await Directory.open(draft)
  await using home = await ownedDirectory(top, 'huggingface', uid)
  await using hub = await ownedDirectory(home, 'hub', uid)
  for (const name of names) {
    await using source = await Directory.below({ base: root, path: repositoryDirectory(name) })
    await using target = await ownedDirectory(hub, repositoryDirectory(name), uid)
    // Without this directory, `hf cache ls` would report a corrupted repository in later tasks.
    await (await ownedDirectory(target, 'snapshots', uid)).close()
    await mount('--bind', pathOf(source), pathOf(target))
  }
  await mkdir(pin)
  await mount('--rbind', '--make-rprivate', draft, pin)
}

async function ownedDirectory(parent: Directory, name: string, uid: number): Promise<Directory> {
  await mkdir(parent.at(name)).catch(unlessTaken)
  await lchown(parent.at(name), uid, uid)
  return Directory.open(parent.at(name))
}

/**
 * Returns the commits of a repository in a task's cache, each with its first file of weights that is not among the blobs
 * `mounted`. The task controls the directory, so the search is bounded and follows no symlink.
 */
export async function cachedCommits(
  root: string,
  name: string,
  mounted: ReadonlySet<string>,
): Promise<Map<string, string | undefined>> {
  const commits = new Map<string, string | undefined>()
  const pending: string[][] = [[]]
  let remaining = 4 * limits.hubFiles
  for (const parts of pending) {
    const below = [repositoryDirectory(name), 'snapshots', ...parts].join('/')
    await using directory = await Directory.below({ base: root, path: below })
    const weights: string[] = []
    await directory.list((entry, type) => {
      if (type.isDirectory() && parts.length < 4) pending.push([...parts, entry])
      else if (type.isSymbolicLink() && anyWeights.test(entry) && !entry.endsWith('.json'))
        weights.push(entry)
      return --remaining > 0
    })
    const [commit = '', ...inside] = parts
    if (!/^[0-9a-f]{40}$/.test(commit) || commits.get(commit)) continue
    commits.set(commit, undefined)
    for (const entry of weights.sort().reverse())
      if (!mounted.has(path.basename(await readlink(directory.at(entry)))))
        commits.set(commit, [...inside, entry].join('/'))
  }
  return commits
}
