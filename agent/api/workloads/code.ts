// Reads the code that a job ran.
import { hash } from 'node:crypto'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { parseUntrustedJson } from '../../../contract/api/untrusted-json.ts'
import { type Action, type Actor, gitDiffPath, ProblemError } from '../../../contract/index.ts'
import { filePatch, patchLimits } from '../../../contract/trees/patch.ts'
import { GitRecord, gitRecordPath } from '../../../contract/workload/git-record.ts'
import type { State, WorkloadRow } from '../../state/state.ts'
import { TreeView } from '../../store/trees/view.ts'
import { timeSlices } from '../../time/time-slices.ts'
import { experimentToRead, mayRunCodeOf } from '../access/authorize.ts'
import type { ServiceDeps } from '../context.ts'
import { type Download, listTree } from '../tree-files.ts'

const maxRecordBytes = 16 * 1024 ** 2

/** Returns an experiment whose code the actor may read. Throws ProblemError `not_found` or `forbidden`. */
export async function jobWithCode(
  { cluster }: ServiceDeps,
  actor: Actor,
  ref: string,
  action: Action,
): Promise<WorkloadRow> {
  const { row } = await experimentToRead(cluster, actor, action, ref)
  if (mayRunCodeOf(cluster.state(), actor, row)) return row
  throw new ProblemError('forbidden', `Permission denied: you may not read the code of ${row.name}.`, {
    hint: 'Ask its owner to share the experiment with the level "run".',
  })
}

function uploadOf(state: State, { name, spec }: WorkloadRow) {
  const sha256 = spec.code?.upload
  const blob = state.blobs.get(sha256 ?? '')
  if (sha256 && blob) return { ...blob, sha256 }
  throw new ProblemError(
    'not_found',
    sha256 ? `The code of ${name} is no longer stored.` : `${name} has no code.`,
  )
}

/** Throws ProblemError `not_found`, or `unsupported` for code that was uploaded as a tar file. */
export async function openJobCode({ cluster, blobs }: ServiceDeps, row: WorkloadRow): Promise<TreeView> {
  const { sha256, holders, tree } = uploadOf(cluster.state(), row)
  if (tree) return TreeView.open(blobs, { sha256, holders })
  throw new ProblemError(
    'unsupported',
    `The code of ${row.name} is one tar file, whose files cannot be read one by one.`,
    {
      hint: `Use \`submarine experiment download ${row.id} --code --archive FILE\`.`,
    },
  )
}

/** Code that was uploaded as a tar file is listed as this one file. */
export const tarName = 'code.tar'

export async function listJobCode(
  deps: ServiceDeps,
  row: WorkloadRow,
  query: Parameters<typeof listTree>[1],
) {
  const { sha256, holders, tree, bytes } = uploadOf(deps.cluster.state(), row)
  const mtime_us = Date.parse(row.created_at) * 1000
  const tar = { path: tarName, type: 'file', mode: 0o644, mtime_us, bytes, sha256 } as const
  const page =
    tree || (query.path ?? tarName) !== tarName
      ? await listTree(await openJobCode(deps, row), query)
      : { items: [tar], next_page_token: null }
  return { ...page, copies: holders.length }
}

/** Returns the code if it was uploaded as a tar file. Throws ProblemError `not_found`. */
export function uploadedTar({ cluster, blobs }: ServiceDeps, row: WorkloadRow): Download | undefined {
  const { sha256, holders, tree, bytes } = uploadOf(cluster.state(), row)
  const open: Download['open'] = async (range) => (await blobs.open(sha256, holders, range)).body
  return tree ? undefined : { name: `${row.name}.tar`, bytes, etag: sha256, open }
}

/** Returns the patch from a job's commit to its code. Throws like `jobWithCode`, also if the patch is empty. */
export async function codeDiff(deps: ServiceDeps, actor: Actor, ref: string): Promise<Download> {
  const row = await jobWithCode(deps, actor, ref, 'experiment:read')
  const isTree = deps.cluster.state().blobs.get(row.spec.code?.upload ?? '')?.tree
  const patch = Buffer.concat(isTree ? await Array.fromAsync(changesIn(await openJobCode(deps, row))) : [])
  if (!patch.length)
    throw new ProblemError('not_found', `No uncommitted changes were recorded for ${row.name}.`, {
      hint: 'A diff is recorded when the uploaded directory is in a git repository and differs from its last commit.',
    })
  const open: Download['open'] = async (range) =>
    Readable.from([patch.subarray(range?.start, range && range.end + 1)])
  return { name: 'git.diff', bytes: patch.length, etag: hash('sha256', patch), open }
}

/** The upload has the patch of the tracked files, and the names of the others. */
async function* changesIn(view: TreeView): AsyncGenerator<Buffer> {
  const read = async (path: string, maxBytes: number) => {
    const entry = await view.find(path)
    return entry?.type === 'file' && entry.bytes <= maxBytes ? buffer(view.content.read(entry)) : undefined
  }
  yield (await read(gitDiffPath, maxRecordBytes)) ?? Buffer.alloc(0)
  const pause = timeSlices()
  let budget: number = patchLimits.totalBytes
  for (const path of untrackedIn(await read(gitRecordPath, maxRecordBytes))) {
    const { type, mode = 0, target = '' } = (await view.entryAt(path)) ?? {}
    const isSymlink = type === 'symlink'
    const content = isSymlink
      ? Buffer.from(target)
      : await read(path, Math.min(budget, patchLimits.fileBytes))
    budget -= content?.length ?? 0
    yield Buffer.from(filePatch(path, undefined, { mode, content, isSymlink }))
    await pause()
  }
}

function untrackedIn(record: Buffer | undefined): string[] {
  try {
    return GitRecord.parse(parseUntrustedJson(String(record), 200_000)).untracked
  } catch {
    // The code has no record, or a client of its own has written it.
    return []
  }
}
