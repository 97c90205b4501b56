import { lstatSync } from 'node:fs'
import path from 'node:path'
import { gitDiffPath } from '../../contract/trees/entry.ts'
import { encodeName } from '../../contract/trees/path.ts'
import { gitRecordPath } from '../../contract/workload/git-record.ts'
import { skippedRecord, skippedRecordPath } from '../../contract/workload/skipped-paths.ts'
import type { ExperimentInput } from '../../contract/workload/spec.ts'
import type { Connection } from '../connection/open.ts'
import type { Terminal } from '../terminal.ts'
import type { LocalEntry } from '../transfer/scan.ts'
import { uploadEntries } from '../transfer/upload.ts'
import { type GitState, readGitDiff, readGitRecord } from './git.ts'
import type { Listing } from './listing.ts'

/**
 * Uploads a listed directory with its uncommitted git changes, and returns the spec's `code` field. A session passes
 * `records` of its own. Git runs while the upload waits for `check`.
 */
export async function uploadDirectory(
  terminal: Terminal,
  connection: Connection,
  listing: Listing,
  {
    records = skippedEntries(listing),
    check,
  }: { records?: readonly LocalEntry[]; check?: Promise<unknown> } = {},
): Promise<NonNullable<ExperimentInput['code']>> {
  const { git, entries, cache } = listing
  const [ofGit] = await Promise.all([git ? gitEntries(listing, git) : [], check])
  const tree = await uploadEntries(terminal, connection, [...entries, ...ofGit, ...records], cache)
  return { upload: tree.sha256, ...(git ? { git } : {}) }
}

function skippedEntries({ excluded }: Listing): LocalEntry[] {
  const record = skippedRecord(excluded)
  return record ? [fileEntry(skippedRecordPath, Buffer.from(record))] : []
}

/** Returns the files from which a node creates a repository with the last commit. */
export async function gitEntries(
  { root, entries, isExcluded }: Listing,
  git: GitState,
): Promise<LocalEntry[]> {
  const uploaded = new Set(entries.map((entry) => entry.path))
  // Git also reports a file as deleted that is only untracked now, often because it was a secret.
  const mayShow = (at: string) =>
    uploaded.has(encodeName(at)) || (!isExcluded(at) && !exists(path.join(root, at)))
  const [diff, record] = await Promise.all([
    git.dirty ? readGitDiff(root, git.commit, mayShow) : undefined,
    readGitRecord(root, git, mayShow),
  ])
  return [
    ...(diff ? [fileEntry(gitDiffPath, diff)] : []),
    fileEntry(gitRecordPath, Buffer.from(JSON.stringify(record))),
  ]
}

export function fileEntry(at: string, content: Buffer<ArrayBuffer>): LocalEntry {
  const location = Buffer.alloc(0)
  return { path: at, type: 'file', mode: 0o644, mtime_us: 0, bytes: content.length, location, content }
}

function exists(file: string): boolean {
  try {
    return Boolean(lstatSync(file))
  } catch (error) {
    return !['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')
  }
}

/** Sets fields of a spec, which may be nested under `experiment:`. */
export function withFields(input: ExperimentInput, fields: Partial<ExperimentInput>): ExperimentInput {
  const { experiment } = input as { readonly experiment?: ExperimentInput }
  return experiment
    ? ({ ...input, experiment: { ...experiment, ...fields } } as ExperimentInput)
    : { ...input, ...fields }
}
