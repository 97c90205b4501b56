import { setTimeout as delay } from 'node:timers/promises'
import { failedWith, type ProblemError, type TreeEntry } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { continuedFrom } from '../../state/rules/attempts.ts'
import { withoutPrevious } from '../../state/rules/outputs.ts'
import type { StoredTree, TaskRow } from '../../state/state.ts'
import type { Blobs, Space } from '../../store/store.ts'
import { readManifest, type TreeRef } from '../../store/trees/manifest.ts'
import { restoreTree } from '../../store/trees/restore.ts'
import { StartFailure } from '../runtime.ts'

export interface TreeSource {
  readonly blobs: Pick<Blobs, 'open'>
  readonly space: Pick<Space, 'check'>
  /** How long a download may make no progress, in ms. */
  readonly patienceMs?: number
  readonly retryMs?: number
  /** Called with the bytes that have been written of a tree. */
  readonly onProgress?: (bytes: number) => void
}

/**
 * Writes a tree into a directory, and waits for unreachable replicas. After an interruption it continues with the file
 * that failed. Throws ProblemError `disk_low`, or the last error when it gives up.
 */
export async function fetchTree(
  tree: TreeRef & { readonly entries?: () => AsyncIterable<TreeEntry> },
  directory: string,
  { blobs, space, patienceMs = 120_000, retryMs = 2000, onProgress }: TreeSource,
  signal: AbortSignal,
): Promise<void> {
  const { holders, entries = () => readManifest(blobs, tree) } = tree
  let [furthest, since] = [0, performance.now()]
  for (let resumes = false; ; resumes = true) {
    let bytes = 0
    const count = (more: number) => {
      bytes += more
      if (bytes > furthest) [furthest, since] = [bytes, performance.now()]
      onProgress?.(bytes)
    }
    try {
      return await restoreTree(entries(), directory, {
        blobs,
        holders,
        space,
        signal,
        resumes,
        onProgress: count,
      })
    } catch (error) {
      signal.throwIfAborted()
      if (isHopeless(error) || performance.now() - since > patienceMs) throw error
    }
    await delay(retryMs, undefined, { signal })
  }
}

/** Whether waiting cannot help: the disk is full, or every node has answered that it lacks an intact blob. */
export const isHopeless = (error: unknown): boolean =>
  failedWith(error, 'disk_low', 'not_found', 'data_damaged')

export const isDiskLow = (error: unknown): error is ProblemError => failedWith(error, 'disk_low')

/** Returns the failure for a disk that is too full for the outputs of an earlier `attempt`, or for the code if it is null. */
export const noRoom = (attempt: number | null, cause: ProblemError): StartFailure =>
  new StartFailure(cause.code, message('start.disk_low', { attempt, cause: cause.message }), cause)

/** The outputs that an attempt starts with, and the attempt that saved them. */
export interface Inheritance {
  readonly attempt: number
  readonly tree: StoredTree
}

/** Returns the outputs to restore, best first: the newest ones, then the sync before them. */
export function inheritanceOf({ past }: TaskRow): Inheritance[] {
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

/** Applies earlier outputs to /code and /output in the attempt's directory. Throws StartFailure. */
export async function restoreOutputs(
  { attempt, tree }: Inheritance,
  root: string,
  source: TreeSource,
  signal: AbortSignal,
): Promise<void> {
  await fetchTree(tree, root, source, signal).catch((error: unknown) => {
    signal.throwIfAborted()
    if (isDiskLow(error)) throw noRoom(attempt, error)
    const text = message('start.output_missing', { attempt, cause: (error as Error).message })
    throw new StartFailure('output_missing', text, error)
  })
}
