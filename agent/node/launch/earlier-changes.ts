// A session without a workspace volume leaves no base for the first merge, so its upload serves as that.
import { earlierFilesTarget } from '../../../contract/notebooks/workspace.ts'
import type { TreeEntry } from '../../../contract/trees/entry.ts'
import { isBelow } from '../../../contract/trees/path.ts'
import { withFiles } from '../../state/tasks/attempts.ts'
import { uploadedTree } from '../../state/storage/uploads.ts'
import { lookupIn } from '../../store/trees/clashes.ts'
import { Cursor, readManifest } from '../../store/trees/manifest.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { tasksOf } from '../inputs/inputs.ts'

export type Change = [path: string, how: 'edited' | 'deleted']

/** The list travels in an environment variable, which Linux limits to 128 KiB. */
const maxBytes = 48 * 1024

/**
 * Returns the uploaded paths that only the earlier session has changed. For a path that is not listed, the merge
 * retains both versions. Throws if a manifest cannot be read.
 */
export async function earlierChanges(
  { workload: { spec } }: Attempt,
  { cluster, blobs }: RunnerContext,
): Promise<Change[]> {
  const id = spec.inputs?.find(({ target }) => target === earlierFilesTarget)?.experiment
  if (!id) return []
  const state = cluster.state()
  const earlier = state.workloads.get(id) ?? (await cluster.archive?.().find('id', id))?.[0]?.workload
  const [task] = await tasksOf(cluster, id)
  const outputs = task && withFiles(task).artifacts
  const upload = earlier?.spec.code?.upload ?? ''
  if (!outputs || !state.blobs.get(upload)?.tree) return []
  const before = readManifest(blobs, uploadedTree(state, upload))
  return findChanges(before, readManifest(blobs, outputs), lookupIn(blobs, state, spec.code?.upload))
}

/** Compares a session's upload with its outputs, both in tree order. `current` finds a path in the new upload. */
export async function findChanges(
  upload: AsyncIterable<TreeEntry>,
  outputs: AsyncIterable<TreeEntry>,
  current: (path: string) => Promise<TreeEntry | undefined>,
): Promise<Change[]> {
  await using cleanUp = new AsyncDisposableStack()
  const saved = cleanUp.adopt(await Cursor.open(outputs), (cursor) => cursor.close())
  const changes: Change[] = []
  let deleted = '/'
  let bytes = 0
  for await (const { path, type, sha256, target } of upload) {
    while (saved.head && saved.isBefore(`code/${path}`)) await saved.take(saved.head.path)
    const own = await saved.take(`code/${path}`)
    if (own?.type === 'deleted') deleted = path
    const isDeleted = path === deleted || isBelow(path, deleted)
    if (!isDeleted && (!own || type === 'directory')) continue
    const now = await current(path)
    if (now?.type !== type || now.sha256 !== sha256 || now.target !== target) continue
    const change: Change = [path, isDeleted ? 'deleted' : 'edited']
    bytes += Buffer.byteLength(JSON.stringify(change))
    if (bytes > maxBytes) break
    changes.push(change)
  }
  return changes
}
