// Reconstructs the files of a commit from uploaded code and its record.
import { readFile } from 'node:fs/promises'
import type { TreeEntry } from '../../../../contract/index.ts'
import { decodeName, nameOf } from '../../../../contract/trees/path.ts'
import type { GitRecord } from '../../../../contract/workload/git-record.ts'
import { listTree } from '../../../store/trees/walk.ts'
import type { GitObjects, TrackedFile } from './formats.ts'

/** The objects are built in memory at each start of a task, so git ignores the files beyond these limits. */
const most = { entries: 20_000, depth: 32, fileBytes: 1024 ** 2, bytes: 32 * 1024 ** 2, patterns: 1000 }
const filesAtOnce = 16
const newFileMode = '000000'
const withheld = 'The committed content of this file was not uploaded.\n'

export interface Snapshot {
  readonly committed: TrackedFile[]
  /** The files that `git add` has added since the commit. */
  readonly added: TrackedFile[]
  /** Latin-1 gitignore patterns for the files that were left out. */
  readonly ignored: string[]
}

const bytesOf = (name: string) => Buffer.from(decodeName(name))
const gitPath = (path: string) => bytesOf(path).toString('latin1')
const isTooDeep = (path: string) => path.split('/').length > most.depth

/** Adds the tracked files below `root` to `objects`. No process may change the directory meanwhile. */
export async function takeSnapshot(
  root: string,
  record: GitRecord,
  objects: GitObjects,
  signal: AbortSignal,
): Promise<Snapshot> {
  const changed = record.changes.filter(({ mode, path }) => mode !== newFileMode && !isTooDeep(path))
  const newPaths = new Set(
    record.changes.flatMap(({ mode, path }) => (mode === newFileMode ? gitPath(path) : [])),
  )
  const { entries, ignored } = await select(
    root,
    new Set([...record.untracked, ...changed.map(({ path }) => path)]),
    signal,
  )
  const files: TrackedFile[] = changed.map(({ path, mode, base64 }) => ({
    path: gitPath(path),
    mode,
    id: objects.add('blob', base64 === null ? withheld : Buffer.from(base64, 'base64')),
  }))
  for (let at = 0; at < entries.length; at += filesAtOnce) {
    signal.throwIfAborted()
    files.push(
      ...(await Promise.all(entries.slice(at, at + filesAtOnce).map((one) => track(root, one, objects)))),
    )
  }
  return {
    committed: files.filter(({ path }) => !newPaths.has(path)),
    added: files.filter(({ path }) => newPaths.has(path)),
    ignored,
  }
}

/** Prefers small files, which are more likely to be source code. */
async function select(root: string, except: ReadonlySet<string>, signal: AbortSignal) {
  const skip = ({ entry: { path } }: { entry: TreeEntry }) =>
    path === '.submarine' || nameOf(path) === '.git' || isTooDeep(path)
  const found: TreeEntry[] = []
  let count = 0
  let bytes = 0
  for await (const entry of listTree(root, { skip, signal })) {
    if (except.has(entry.path)) continue
    if (++count > most.entries) break
    if (entry.type !== 'directory') found.push(entry)
  }
  found.sort((a, b) => a.bytes - b.bytes)
  const entries = found.filter((one) => one.bytes <= most.fileBytes && (bytes += one.bytes) <= most.bytes)
  const ignored = found.slice(entries.length).map(({ path }) => `/${gitPath(path).replace(/[\s*[\\]/g, '?')}`)
  return { entries, ignored: count > most.entries || ignored.length > most.patterns ? ['*'] : ignored }
}

async function track(root: string, entry: TreeEntry, objects: GitObjects): Promise<TrackedFile> {
  const isLink = entry.type === 'symlink'
  const content = isLink
    ? bytesOf(entry.target ?? '')
    : await readFile(Buffer.concat([Buffer.from(`${root}/`), bytesOf(entry.path)]))
  return {
    path: gitPath(entry.path),
    mode: isLink ? '120000' : entry.mode & 0o100 ? '100755' : '100644',
    id: objects.add('blob', content),
    stat: { bytes: content.length, mtimeSeconds: Math.floor(entry.mtime_us / 1e6) },
  }
}
