import { existsSync } from 'node:fs'
import { lstat, readdir, readFile, readlink, realpath, stat } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import { holdsKey, largestKeyFile, UploadRules } from '../../contract/workload/upload-rules.ts'
import { configPath } from '../connection/config.ts'
import { UsageError } from '../failure.ts'
import type { Terminal } from '../terminal.ts'
import { trackedButIgnored } from './git.ts'

const largest = 1024 ** 3
/** Entries of an ignored directory that are looked at to estimate its size. */
const mostSampled = 2000

/** The files that an upload of a directory sends and leaves out. Paths are relative to it, with "/" between parts. */
export interface Listing {
  /** Files, links and directories, sorted. */
  paths: string[]
  /** Size in bytes of each file; 0 for a link. */
  sizes: Map<string, number>
  bytes: number
  /** Links that leave the directory, sockets and devices, each with its reason. */
  skipped: string[]
  /** Private keys and the CLI's login file. */
  keys: string[]
  /** `.env` files and the like. */
  credentials: string[]
  /** Ignored bytes by directory. `isSample`: there is more than was counted. */
  ignored: Map<string, { bytes: number; isSample: boolean }>
}

interface Walk {
  readonly root: string
  /** The root's path inside its git repository: "" or ending in "/". */
  readonly base: string
  /** Tracked files that a `.gitignore` matches, and their directories. As in git, they are not ignored. */
  readonly tracked: ReadonlySet<string>
  /** The rules without any `.gitignore`. */
  readonly ownRules: UploadRules
  readonly loginFile: string
  readonly listing: Listing
}

/** Lists what would be uploaded. Throws UsageError for a home directory or one of its parents unless `force` is set. */
export async function listDirectory(given: string, env: Terminal['env'], force = false): Promise<Listing> {
  const found = await stat(given).catch(() => undefined)
  if (!found?.isDirectory()) throw new UsageError(`Directory ${given} not found.`)
  const root = await realpath(given)
  const homes = await Promise.all([env.HOME ?? os.homedir(), os.homedir()].map(resolved))
  if (!force && homes.some((home) => isInside(root, home)))
    throw new UsageError(
      `Refusing to upload ${root}: it ${homes.includes(root) ? 'is' : 'contains'} your home directory.`,
      'Run the command in your project directory. `submarine run --no-upload` sends no files, and --force-upload sends this directory anyway.',
    )
  const listing: Listing = {
    paths: [],
    sizes: new Map(),
    bytes: 0,
    skipped: [],
    keys: [],
    credentials: [],
    ignored: new Map(),
  }
  const { base, rules, ownRules } = await rulesAround(root, homes)
  const tracked = new Set((await trackedButIgnored(root)).flatMap(withParents))
  await listBelow('', rules, {
    root,
    base,
    tracked,
    ownRules,
    loginFile: await resolved(configPath(env)),
    listing,
  })
  if (listing.bytes > largest)
    throw new UsageError(
      `The directory is too large to upload: ${formatBytes(listing.bytes)} (limit: ${formatBytes(largest)}).`,
      'List data and results in .submarineignore (same syntax as .gitignore), or use --no-upload.',
    )
  return listing
}

const withParents = (file: string) => file.split('/').map((_, at, parts) => parts.slice(0, at + 1).join('/'))
const resolved = (file: string) => realpath(file).catch(() => path.resolve(file))
const textOf = (...parts: string[]) => readFile(path.join(...parts), 'utf8').catch(() => '')

/** Whether `file` is `folder` or lies below it. */
function isInside(folder: string, file: string): boolean {
  const relative = path.relative(folder, file)
  return relative !== '..' && !relative.startsWith(`..${path.sep}`) && !path.isAbsolute(relative)
}

/** The rules of the git repository around `root`. A repository of dotfiles in the home directory does not count. */
async function rulesAround(
  root: string,
  homes: readonly string[],
): Promise<{ base: string; rules: UploadRules; ownRules: UploadRules }> {
  let top = root
  while (!existsSync(path.join(top, '.git')) && path.dirname(top) !== top) top = path.dirname(top)
  if (!existsSync(path.join(top, '.git')) || homes.includes(top)) top = root
  const parts = path.relative(top, root).split(path.sep).filter(Boolean)
  const folderOf = (depth: number) =>
    parts
      .slice(0, depth)
      .map((part) => `${part}/`)
      .join('')
  const base = folderOf(parts.length)
  const ownRules = new UploadRules(base, await textOf(root, '.submarineignore'))
  let rules = ownRules.withGitignore('', await textOf(top, '.git/info/exclude'))
  for (const folder of parts.map((_, depth) => folderOf(depth)))
    rules = rules.withGitignore(folder, await textOf(top, folder, '.gitignore'))
  return { base, rules, ownRules }
}

/** `folder` is "" or ends in "/". */
async function listBelow(folder: string, outer: UploadRules, walk: Walk): Promise<void> {
  const { root, base, listing } = walk
  const entries = await readdir(path.join(root, folder), { withFileTypes: true })
  const hasRules = entries.some(({ name }) => name === '.gitignore')
  const rules = hasRules
    ? outer.withGitignore(base + folder, await textOf(root, folder, '.gitignore'))
    : outer
  for (const entry of entries.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
    const at = folder + entry.name
    const shown = entry.isDirectory() ? `${at}/` : at
    const exclusion = (walk.tracked.has(at) ? walk.ownRules : rules).exclusion(base + at, entry.isDirectory())
    if (exclusion === 'key') listing.keys.push(shown)
    else if (exclusion === 'credentials') listing.credentials.push(shown)
    else if (exclusion === 'ignored')
      await addIgnored(at, entry.isDirectory() || !folder ? shown : folder, walk)
    if (exclusion) continue
    if (entry.isDirectory()) {
      listing.paths.push(at)
      await listBelow(shown, rules, walk)
    } else if (entry.isFile()) await addFile(at, walk)
    else if (entry.isSymbolicLink() && (await staysInside(root, at))) {
      listing.paths.push(at)
      listing.sizes.set(at, 0)
    } else
      listing.skipped.push(
        `${at} (${entry.isSymbolicLink() ? 'symlink to outside the directory' : 'not a regular file'})`,
      )
  }
}

async function addFile(at: string, { root, loginFile, listing }: Walk): Promise<void> {
  const file = path.join(root, at)
  const { size } = await lstat(file)
  if (file === loginFile || (size <= largestKeyFile && holdsKey(await textOf(file))))
    return void listing.keys.push(at)
  listing.paths.push(at)
  listing.sizes.set(at, size)
  listing.bytes += size
}

/** Adds an ignored path's size to `group`. A data set may have millions of files, so only the first are counted. */
async function addIgnored(at: string, group: string, { root, listing }: Walk): Promise<void> {
  const sum = listing.ignored.get(group) ?? { bytes: 0, isSample: false }
  listing.ignored.set(group, sum)
  const left = [path.join(root, at)]
  for (let seen = 0, file = left.pop(); file !== undefined; file = left.pop()) {
    if (++seen > mostSampled) return void (sum.isSample = true)
    const found = await lstat(file).catch(() => undefined)
    if (!found?.isDirectory()) sum.bytes += found?.size ?? 0
    else
      for (const name of (await readdir(file).catch(() => [])).slice(0, mostSampled))
        left.push(path.join(file, name))
  }
}

async function staysInside(root: string, at: string): Promise<boolean> {
  const target = await readlink(path.join(root, at))
  return !path.isAbsolute(target) && isInside(root, path.resolve(root, path.dirname(at), target))
}
