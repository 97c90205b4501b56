import { setTimeout as delay } from 'node:timers/promises'
import { failedWith, type ProblemError, type TreeEntry } from '../../../../contract/index.ts'
import type { Space } from '../../../store/store.ts'
import { readManifest, type TreeRef } from '../../../store/trees/manifest.ts'
import { type RestoreOptions, restoreTree } from '../../../store/trees/restore.ts'
import type { TransferMeter } from '../transfer-meter.ts'

export interface TreeSource {
  readonly blobs: RestoreOptions['blobs']
  readonly space: Pick<Space, 'check'>
  /** How long a download may make no progress, in ms. */
  readonly patienceMs?: number
  readonly retryMs?: number
  /** Called with the bytes that have been written of a tree. */
  readonly onProgress?: (bytes: number) => void
  readonly transfer?: TransferMeter
}

/**
 * Writes a tree into a directory, and waits for unreachable replicas. After an interruption it continues with the file
 * that failed. Throws ProblemError `disk_low`, or the last error when it gives up.
 */
export async function fetchTree(
  tree: TreeRef & { readonly entries?: () => AsyncIterable<TreeEntry>; readonly links?: boolean },
  directory: string,
  { blobs, space, patienceMs = 120_000, retryMs = 2000, onProgress, transfer }: TreeSource,
  signal: AbortSignal,
): Promise<void> {
  const { holders, entries = () => readManifest(blobs, tree) } = tree
  let furthest = 0
  let since = performance.now()
  for (let resumes = false; ; resumes = true) {
    let bytes = 0
    transfer?.begin('fetching', (over) => sizeOf(entries(), over))
    const count = (more: number) => {
      bytes += more
      transfer?.add(more)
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
        links: tree.links,
        onProgress: count,
      })
    } catch (error) {
      signal.throwIfAborted()
      if (isHopeless(error) || performance.now() - since > patienceMs) throw error
    } finally {
      transfer?.end()
    }
    await delay(retryMs, undefined, { signal })
  }
}

async function sizeOf(entries: AsyncIterable<TreeEntry>, signal: AbortSignal): Promise<number> {
  let total = 0
  for await (const { bytes } of entries) {
    signal.throwIfAborted()
    total += bytes
  }
  return total
}

/** Whether waiting cannot help: the disk is full, or every node has answered that it lacks an intact blob. */
export const isHopeless = (error: unknown): boolean =>
  failedWith(error, 'disk_low', 'not_found', 'data_damaged')

export const isDiskLow = (error: unknown): error is ProblemError => failedWith(error, 'disk_low')
