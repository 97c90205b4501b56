// Adds the git history to the code of a session. container/notebooks/upload_history.py reads it.
import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import {
  excludedPath,
  excludedRecord,
  historyPath,
  type ProjectRecord,
  projectRecordPath,
} from '../../contract/notebooks/workspace.ts'
import { encodeName } from '../../contract/trees/path.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'
import { type LocalEntry, scanDirectory } from '../transfer/scan.ts'
import { fieldsOf, git } from './git.ts'
import type { Listing } from './listing.ts'
import { fileEntry } from './upload.ts'

const maxHistoryBytes = 1024 ** 3

/** Calls `upload` with the entries that a session needs besides the listed ones. Their files exist until it returns. */
export async function withHistory<T>(
  terminal: Pick<Terminal, 'err'>,
  listing: Listing,
  shared: boolean,
  upload: (entries: LocalEntry[]) => Promise<T>,
): Promise<T> {
  const record = await recordOf(listing, shared)
  const entries = [fileEntry(projectRecordPath, Buffer.from(JSON.stringify(record)))]
  const excluded = excludedRecord(listing.excluded, shared, (text) => hash('sha256', text))
  entries.push(fileEntry(excludedPath, Buffer.from(excluded)))
  if (!listing.git) return upload(entries)
  const clone = await mkdtemp(path.join(os.tmpdir(), 'submarine-history-'))
  try {
    const obstacle = (await obstacleOf(listing, shared)) ?? (await cloneTo(clone, listing, shared))
    if (obstacle)
      terminal.err(`warning: The session gets only the last commit, because ${plain(obstacle)}.\n`)
    else if (shared) terminal.err('note: Invited users can read the git history of the current branch.\n')
    else if (record.withheld[0])
      terminal.err(
        `note: The uploaded git history also has excluded files, such as ${plain(record.withheld[0])}.\n`,
      )
    for (const entry of obstacle ? [] : scanDirectory(clone))
      entries.push({ ...entry, path: `${historyPath}/${entry.path}` })
    return await upload(entries)
  } finally {
    await rm(clone, { recursive: true, force: true })
  }
}

const isTopLevel = (root: string) => existsSync(path.join(root, '.git'))
const textOf = async (root: string, ...args: string[]) => (await git(root, ...args))?.toString().trim() ?? ''

async function recordOf({ root, entries, git: state }: Listing, shared: boolean): Promise<ProjectRecord> {
  const record: ProjectRecord = { name: path.basename(root), roots: [], config: {}, withheld: [] }
  if (!state) return record
  // Guests must not commit under the owner's address.
  const identity = shared ? [] : ['user.name', 'user.email']
  // Without the other two, every file from Windows would look changed.
  for (const key of [...identity, 'core.filemode', 'core.autocrlf'])
    record.config[key] = await textOf(root, 'config', '--get', key)
  if (!isTopLevel(root)) return record
  const roots = await textOf(root, 'rev-list', '--max-parents=0', '--max-count=100', 'HEAD', '--')
  const uploaded = new Set(entries.map((entry) => entry.path))
  const withheld = fieldsOf(await git(root, 'ls-files', '-z')).filter(
    (file) => !uploaded.has(encodeName(file)) && existsSync(path.join(root, file)),
  )
  return { ...record, roots: roots.match(/\w+/g) ?? [], withheld: withheld.slice(0, 10_000) }
}

/** Returns why guests must not get the history. A secret that was deleted or untracked is still in it. */
async function secretIn({ root, entries, isExcluded }: Listing): Promise<string | undefined> {
  const log = ['log', '-z', '--format=', '--name-only', '--no-renames', '--no-textconv', '--root', '-c']
  const [files, keys] = await Promise.all([
    git(root, ...log, 'HEAD', '--'),
    git(root, ...log, '-G-----BEGIN [A-Z0-9 ]*PRIVATE KEY', 'HEAD', '--'),
  ])
  if (!files || !keys) return 'the history could not be searched for secrets'
  const uploaded = new Set(entries.map((entry) => entry.path))
  const isWithheld = (file: string) =>
    !uploaded.has(encodeName(file)) && (isExcluded(file) || existsSync(path.join(root, file)))
  const secret = [...new Set(fieldsOf(files))].find(isWithheld) ?? fieldsOf(keys)[0]
  return secret && `invited users could read ${secret} in the history`
}

async function obstacleOf(listing: Listing, shared: boolean) {
  const { root } = listing
  if (!isTopLevel(root)) return 'the directory is not the top level of its repository'
  const secret = shared && (await secretIn(listing))
  if (secret) return secret
  const bytes = await textOf(
    root,
    'rev-list',
    '--disk-usage',
    '--objects',
    '--branches',
    '--tags',
    'HEAD',
    '--',
  )
  return Number(bytes) > maxHistoryBytes ? 'the history is larger than 1 GiB' : undefined
}

/** Returns why it failed. A clone has no credentials, hooks, stashes or unreachable objects. */
async function cloneTo(clone: string, { root }: Listing, shared: boolean): Promise<string | undefined> {
  // With one thread, the same history gives the same bytes, which are not sent again.
  const options = [
    '--bare',
    '--quiet',
    '--no-local',
    '--template=',
    '--upload-pack=git -c pack.threads=1 upload-pack',
  ]
  const env = { ...process.env, GIT_DEFAULT_REF_FORMAT: 'files' }
  try {
    await promisify(execFile)(
      'git',
      ['clone', ...options, ...(shared ? ['--single-branch'] : []), root, clone],
      { env },
    )
    return undefined
  } catch (error) {
    return `\`git clone\` failed: ${(error as { stderr?: string }).stderr?.split('\n')[0]}`
  }
}
