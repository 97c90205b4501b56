import type { ProblemError, TreeEntry } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { encodeName } from '../../../contract/trees/path.ts'
import { continuedFrom } from '../../state/tasks/attempts.ts'
import { withoutPrevious } from '../../state/tasks/outputs.ts'
import type { StoredTree, TaskRow } from '../../state/state.ts'
import { readManifest, type TreeRef } from '../../store/trees/manifest.ts'
import { attemptDirectory } from '../../store/trees/output-links.ts'
import { StartFailure } from '../attempt/runtime.ts'
import { type TreeSource, fetchTree, isDiskLow } from '../host/cache/fetch-tree.ts'

/** Returns the failure for a disk that is too full for the outputs of an earlier `attempt`, or for the code if it is null. */
export const noRoom = (attempt: number | null, cause: ProblemError): StartFailure =>
  new StartFailure(cause.code, message('start.disk_low', { attempt, cause: cause.message }), cause)

/** The outputs that an attempt starts with, and the attempt that saved them. */
export interface Inheritance {
  readonly attempt: number
  readonly tree: StoredTree & TreeRef & { readonly entries?: () => AsyncIterable<TreeEntry> }
}

/** Returns the outputs to restore, best first: the newest ones, then the sync before them. */
export function inheritanceOf({ past }: Pick<TaskRow, 'past'>): Inheritance[] {
  const before = continuedFrom(past)
  return [before?.artifacts, before?.artifacts?.previous].flatMap((tree) =>
    before && tree
      ? [
          {
            attempt: before.attempt,
            tree: { stored: 0, as_of: before.finished_at, ...withoutPrevious(tree) },
          },
        ]
      : [],
  )
}

/** Without a container, each attempt has another directory, so absolute symlinks must follow it to `root`. */
export function withMovedLinks(
  { attempt, tree }: Inheritance,
  root: string,
  { blobs }: TreeSource,
): Inheritance {
  async function* entries() {
    for await (const entry of tree.entries?.() ?? readManifest(blobs, tree))
      yield entry.target
        ? { ...entry, target: entry.target.replace(attemptDirectory, () => encodeName(root)) }
        : entry
  }
  return { attempt, tree: { ...tree, entries } }
}

/** Applies earlier outputs to /code and /output in the attempt's directory. Throws StartFailure. */
export async function restoreOutputs(
  { attempt, tree }: Inheritance,
  root: string,
  source: TreeSource,
  signal: AbortSignal,
): Promise<void> {
  await fetchTree(tree, root, source, signal).catch((error: unknown) => {
    signal.throwIfAborted()
    throw isDiskLow(error) ? noRoom(attempt, error) : outputMissing(attempt, error)
  })
}

export const outputMissing = (attempt: number, error: unknown): StartFailure =>
  new StartFailure(
    'output_missing',
    message('start.output_missing', { attempt, cause: (error as Error).message }),
    error,
  )
