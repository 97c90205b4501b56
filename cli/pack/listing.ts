import { type Dirent, existsSync, lstatSync, readdirSync, readFileSync } from 'node:fs'
import { realpath, stat } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { counted } from '../../contract/grammar/counted.ts'
import { holdsKey, largestKeyFile, UploadRules } from '../../contract/workload/upload-rules.ts'
import { configPath } from '../connection/config.ts'
import { UsageError } from '../failure.ts'
import { ProgressLine } from '../output/progress.ts'
import type { Terminal } from '../terminal.ts'
import { type LocalEntry, reading, scanDirectory, type ScanFilter } from '../transfer/scan.ts'
import { unchanged, UploadCache } from '../transfer/upload-cache.ts'
import { type GitState, readGitState, trackedButIgnored } from './git.ts'

/** Entries of an ignored directory that are looked at to estimate its size. */
const mostSampled = 2000
const gitignore = Buffer.from('.gitignore')

/** The paths that an upload leaves out. They are relative to the directory, with "/" between parts. */
export interface Exclusions {
  /** Sockets, pipes and devices. */
  readonly special: string[]
  /** Private keys and the CLI's login file. */
  readonly keys: string[]
  /** `.env` files and the like. */
  readonly credentials: string[]
  /** Ignored bytes by directory. `isSample`: there is more than was counted. */
  readonly ignored: Map<string, { bytes: number; isSample: boolean }>
}

/** The files that an upload of a directory sends and leaves out. */
export interface Listing extends Exclusions {
  readonly root: string
  readonly entries: readonly LocalEntry[]
  readonly git: GitState | undefined
  readonly cache: UploadCache
  /** Whether the rules exclude a file that git tracks. */
  readonly isExcluded: (path: string) => boolean
}

interface Walk {
  readonly root: string
  /** The root's path inside its git repository: "" or ending in "/". */
  readonly base: string
  /** Tracked files that a `.gitignore` matches, and their directories. As in git, they are not ignored. */
  readonly tracked: ReadonlySet<string>
  /** The rules without any `.gitignore`. */
  readonly ownRules: UploadRules
  readonly exclusions: Exclusions
}

/** Lists what would be uploaded. Throws UsageError for a home directory or one of its parents unless `force` is set. */
export async function listDirectory(terminal: Terminal, given: string, force = false): Promise<Listing> {
  const { env } = terminal
  const found = await stat(given).catch(() => undefined)
  if (!found?.isDirectory()) throw new UsageError(`Directory ${given} not found.`)
  const root = await realpath(given)
  const homes = await Promise.all([env.HOME ?? os.homedir(), os.homedir()].map(resolved))
  if (!force && homes.some((home) => isInside(root, home)))
    throw new UsageError(
      `Refusing to upload ${root}: it ${homes.includes(root) ? 'is' : 'contains'} your home directory.`,
      'Run the command in your project directory. `submarine run --no-upload` sends no files, and --force-upload sends this directory anyway.',
    )
  // Git runs in the background during the scan.
  const git = readGitState(root)
  const cache = new UploadCache(env, `code ${root}`)
  const [tracked, cached] = await Promise.all([trackedButIgnored(root), cache.latest()])
  const loginFile = Buffer.from(await resolved(configPath(env)))
  const { base, rules, ownRules } = rulesAround(root, homes)
  const exclusions: Exclusions = { special: [], keys: [], credentials: [], ignored: new Map() }
  const walk = { root, base, tracked: new Set(tracked.flatMap(withParents)), ownRules, exclusions }
  const entries: LocalEntry[] = []
  const progress = new ProgressLine(terminal, 'Scanning')
  try {
    for (const entry of scanDirectory(root, filterOf(rules, '', walk))) {
      // A file that was uploaded before has been searched for keys already.
      const isKey = entry.location.equals(loginFile) || (!unchanged(cached, entry) && isKeyFile(entry))
      if (isKey) exclusions.keys.push(entry.path)
      else if (entries.push(entry) % 100 === 0) progress.status(counted(entries.length, 'file'))
    }
  } finally {
    progress.clear()
  }
  const isExcluded = (at: string) => ownRules.exclusion(base + at, false) !== undefined
  return { ...exclusions, root, entries, git: await git, cache, isExcluded }
}

const isKeyFile = ({ type, bytes, path: at, location }: LocalEntry) =>
  type === 'file' && bytes <= largestKeyFile && holdsKey(reading(at, () => readFileSync(location, 'latin1')))

const withParents = (file: string) => file.split('/').map((_, at, parts) => parts.slice(0, at + 1).join('/'))
const resolved = (file: string) => realpath(file).catch(() => path.resolve(file))

function orElse<T>(fallback: T, read: () => T): T {
  try {
    return read()
  } catch {
    return fallback
  }
}

const textOf = (...parts: string[]) => orElse('', () => readFileSync(path.join(...parts), 'utf8'))

/** Whether `file` is `folder` or lies below it. */
function isInside(folder: string, file: string): boolean {
  const relative = path.relative(folder, file)
  return relative !== '..' && !relative.startsWith(`..${path.sep}`) && !path.isAbsolute(relative)
}

/** The rules of the git repository around `root`. A repository of dotfiles in the home directory does not count. */
function rulesAround(
  root: string,
  homes: readonly string[],
): { base: string; rules: UploadRules; ownRules: UploadRules } {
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
  const ownRules = new UploadRules(base, textOf(root, '.submarineignore'))
  let rules = ownRules.withGitignore('', textOf(top, '.git/info/exclude'))
  for (const folder of parts.map((_, depth) => folderOf(depth)))
    rules = rules.withGitignore(folder, textOf(top, folder, '.gitignore'))
  return { base, rules, ownRules }
}

/** `directory` is "" or ends in "/". */
function filterOf(rules: UploadRules, directory: string, walk: Walk): ScanFilter {
  const { root, base, tracked, ownRules, exclusions } = walk
  return {
    enter(inner, children) {
      const hasRules = children.some(({ name }) => name.equals(gitignore))
      const within = hasRules ? rules.withGitignore(base + inner, textOf(root, inner, '.gitignore')) : rules
      return filterOf(within, inner, walk)
    },
    accepts(at, child) {
      const isDirectory = child.isDirectory()
      const shown = isDirectory ? `${at}/` : at
      const exclusion = (tracked.has(at) ? ownRules : rules).exclusion(base + at, isDirectory)
      if (exclusion === 'key') exclusions.keys.push(shown)
      else if (exclusion === 'credentials') exclusions.credentials.push(shown)
      else if (exclusion === 'ignored') addIgnored(at, isDirectory || !directory ? shown : directory, walk)
      else if (!exclusion && isSpecial(child)) exclusions.special.push(at)
      return !exclusion
    },
  }
}

const isSpecial = (child: Dirent<Buffer>) =>
  !child.isFile() && !child.isDirectory() && !child.isSymbolicLink()

/** Adds an ignored path's size to `group`. A data set may have millions of files, so only the first are counted. */
function addIgnored(at: string, group: string, { root, exclusions }: Walk): void {
  const sum = exclusions.ignored.get(group) ?? { bytes: 0, isSample: false }
  exclusions.ignored.set(group, sum)
  const files = [path.join(root, at)]
  for (let seen = 0, file = files.pop(); file !== undefined; file = files.pop()) {
    if (++seen > mostSampled) return void (sum.isSample = true)
    const current = file
    const found = orElse(undefined, () => lstatSync(current))
    if (!found?.isDirectory()) sum.bytes += found?.size ?? 0
    else
      for (const name of orElse([], () => readdirSync(current)).slice(0, mostSampled))
        files.push(path.join(file, name))
  }
}
