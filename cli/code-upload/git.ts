import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { encodeName, isBelow } from '../../contract/trees/path.ts'
import { type GitRecord, gitRecordLimits, recordCommit } from '../../contract/workload/git-record.ts'
import { holdsKey } from '../../contract/workload/upload-rules.ts'

const exec = promisify(execFile)

const largestDiff = 1024 ** 2
/** Windows limits a command line to 32,767 characters. */
const mostPathCharacters = 24_000
const maxHistoryNames = 5000
const failedNote = '# The changes were not recorded: `git diff` failed, timed out or was too large.\n'
/** The user's configuration must not run a diff program, expand submodules or change the format. */
const plainDiff = [
  ...['diff', '--relative', '--no-renames', '--no-ext-diff', '--no-textconv', '--no-color'],
  ...['--submodule=short', '--src-prefix=a/', '--dst-prefix=b/'],
]
/** Lists the last commits that changed Python code or its dependencies. A partial clone must not download trees for it. */
const codeHistory = [
  ...[
    '-c',
    'protocol.allow=never',
    '--no-literal-pathspecs',
    'log',
    '--max-count=100',
    '--no-show-signature',
  ],
  ...[
    '--format=%x01%ct',
    '-z',
    '--name-only',
    '--no-renames',
    '--no-follow',
    '--no-color',
    '--relative',
    '--root',
  ],
  ...['--ignore-missing', 'HEAD', '^HEAD~300', '--', '*.py', '*requirements*', 'pyproject.toml', 'env*.y*ml'],
]

export interface GitState {
  commit: string
  branch?: string
  dirty: boolean
}

/** Returns the output as bytes, or undefined if git fails or is not installed. */
export async function git(cwd: string, ...args: string[]): Promise<Buffer<ArrayBuffer> | undefined> {
  const options = { cwd, timeout: 10_000, maxBuffer: 64 * 1024 ** 2, encoding: 'buffer' } as const
  // A downloaded repository's configuration can name any program as its file system monitor.
  return (
    await exec('git', ['-c', 'core.fsmonitor=', '--literal-pathspecs', ...args], options).catch(
      () => undefined,
    )
  )?.stdout
}

export const fieldsOf = (output: Buffer | undefined) => output?.toString().split('\0').filter(Boolean) ?? []

/** Returns a directory's git commit, or undefined outside a repository, before the first commit, or without git. */
export async function readGitState(directory: string): Promise<GitState | undefined> {
  const lines = fieldsOf(
    await git(directory, 'status', '--porcelain=v2', '--branch', '--untracked-files=normal', '-z', '--', '.'),
  )
  const header = (name: string) => lines.find((line) => line.startsWith(`# branch.${name} `))?.split(' ')[2]
  const commit = header('oid')
  const branch = header('head')
  if (!commit || commit === '(initial)') return undefined
  const dirty = lines.some((line) => !line.startsWith('# '))
  return { commit, ...(branch && branch !== '(detached)' ? { branch: branch.slice(0, 256) } : {}), dirty }
}

/** Returns the record for a task's `.git`. Covers only the paths that `mayShow` accepts, and no private key. */
export async function readGitRecord(
  directory: string,
  { commit, dirty }: GitState,
  mayShow: (path: string) => boolean,
): Promise<GitRecord> {
  const text = async (...args: string[]) => (await git(directory, ...args))?.toString() ?? ''
  const [record, history, others, raw = ''] = await Promise.all([
    recordCommit(text, commit),
    text(...codeHistory),
    dirty ? git(directory, 'ls-files', '-z', '--others', '--exclude-standard') : undefined,
    dirty ? text(...plainDiff, '--raw', '-z', '--no-abbrev', '--ignore-submodules', commit, '--') : undefined,
  ])
  const commits = history
    .split('\x01')
    .slice(1, 101)
    .map((one) => one.split(/\0\n?/))
  record.times = commits.map(([time]) => Number(time) || 0)
  let namesLeft = maxHistoryNames
  record.files = commits.map((fields) =>
    fields.filter((path) => path.endsWith('.py') && namesLeft-- > 0 && mayShow(path)),
  )
  record.untracked = fieldsOf(others).filter(mayShow).slice(0, gitRecordLimits.untracked).map(encodeName)
  let bytesLeft: number = gitRecordLimits.contentBytes
  for (const [, mode = '', id = '', path = ''] of raw.matchAll(/:(\d+) \d+ (\w+) [^\0]+\0([^\0]+)\0/g)) {
    if (record.changes.length === gitRecordLimits.changes) break
    if (!mayShow(path)) continue
    const old =
      record.changes.length < gitRecordLimits.contents && (await git(directory, 'cat-file', 'blob', id))
    const isShown = old && old.length <= bytesLeft && !holdsKey(old.toString('latin1'))
    if (isShown) bytesLeft -= old.length
    record.changes.push({ path: encodeName(path), mode, base64: isShown ? old.toString('base64') : null })
  }
  return record
}

/**
 * Returns the changes of tracked files since `commit` as a patch of at most about 1 MiB, or undefined if there are
 * none. Covers only the paths that `mayShow` accepts, and no file that held a private key. If git fails, the patch
 * is a comment that says so.
 */
export async function readGitDiff(
  directory: string,
  commit: string,
  mayShow: (path: string) => boolean,
): Promise<Buffer<ArrayBuffer> | undefined> {
  const names = await git(directory, ...plainDiff, '--name-only', '-z', commit, '--')
  if (!names) return Buffer.from(failedNote)
  const changed = fieldsOf(names)
  const hidden = new Set(changed.filter((path) => !mayShow(path)))
  const paths: string[] = []
  let characters = 0
  for (const path of changed) {
    if (hidden.has(path) || characters + path.length > mostPathCharacters) continue
    // A path also selects everything below it, which matters if a file has replaced a directory.
    if ([...hidden].some((other) => isBelow(other, path))) continue
    paths.push(path)
    characters += path.length + 3
  }
  if (paths.length === 0) return undefined
  // Latin-1 preserves the bytes of files in any encoding.
  const patch = (await git(directory, ...plainDiff, commit, '--', ...paths))?.toString('latin1')
  if (patch === undefined) return Buffer.from(failedNote)
  let text = ''
  let omitted = changed.length - paths.length
  for (const section of patch.split(/^(?=diff --git )(?<![^\n])/m)) {
    if (text.length + section.length > largestDiff || holdsKey(oldText(section))) omitted++
    else text += section
  }
  const note = omitted ? `# Changed files left out (not uploaded, secret or too large): ${omitted}\n` : ''
  return note + text ? Buffer.from(note + text, 'latin1') : undefined
}

/** Returns the lines of a file's patch that are in the commit. */
const oldText = (section: string) =>
  section
    .split('\n')
    .flatMap((line) => (/^[- ]/.test(line) ? line.slice(1) : []))
    .join('\n')
