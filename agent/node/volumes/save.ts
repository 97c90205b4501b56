import { createHash } from 'node:crypto'
import { failedWith } from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { payerStorageOf } from '../../state/storage/storage.ts'
import type { State, StoredTree } from '../../state/state.ts'
import { chargedBytes, volumeKey, type VolumeRow } from '../../state/volumes/queries.ts'
import type { Blobs, Lease, Space } from '../../store/store.ts'
import { readManifest } from '../../store/trees/manifest.ts'
import { replicateTree } from '../../store/trees/replicate.ts'
import { type SaveOptions, saveTree } from '../../store/trees/save.ts'
import type { RunnerTiming } from '../attempt/context.ts'
import type { SyncProgress } from './sync-waits.ts'

export interface SaveContext {
  readonly cluster: { state(): State }
  readonly blobs: Blobs
  readonly space: Space
  readonly scratch: string
  readonly timing: Pick<RunnerTiming, 'copyPatience'>
}

export interface SaveRequest {
  readonly row: VolumeRow
  readonly directory: string
  readonly previous: StoredTree | null
  /** Set while tasks can write to the volume. */
  readonly live?: Pick<SaveOptions, 'stableMs' | 'fillMs' | 'retainMs' | 'history' | 'mayWatch'> | undefined
  readonly budget: number
  /** Set if a job waits for the sync, which then does not yield to other transfers. */
  readonly progress?: SyncProgress | undefined
  readonly signal: AbortSignal
}

export interface SavedVolume {
  readonly tree: StoredTree
  /** Names the files that could not be saved. */
  readonly warning: Message | null
  /** The first files and directories that were left out because tasks were still changing them. */
  readonly changing: readonly string[]
}

/** Returns the bytes that a volume may hold: its size, or less if the rest of its owner's or team's quota is smaller. */
export function allowedBytes(state: State, row: VolumeRow): number {
  const { used, limit } = payerStorageOf(state, row)
  return Math.min(row.spec.size, Math.max(0, limit - used + chargedBytes(row.status)))
}

/** Saves a copy of a volume as a tree, on two nodes if possible. The caller releases the lease after its commit. */
export async function saveVolume(
  lease: Lease,
  context: SaveContext,
  request: SaveRequest,
): Promise<SavedVolume> {
  return saveInto(lease, context, request).catch((error: unknown) => {
    // The final sync cancels the one in progress, and may need the space of its copies.
    lease.discard()
    throw error
  })
}

async function saveInto(
  blobs: Lease,
  { space, scratch, timing }: SaveContext,
  { row, directory, previous, live, budget, progress, signal }: SaveRequest,
): Promise<SavedVolume> {
  // A socket that a shell left behind must not keep the volume on its node.
  const options = {
    blobs,
    space,
    scratch,
    signal,
    budget,
    stableMs: 0,
    skipSpecial: true,
    ...(progress && { onProgress: progress.add }),
    ...live,
  }
  progress?.begin('saving', NaN)
  const saved = await saveTree(directory, { ...options, previous: previous ?? undefined }).catch(
    (error: unknown) => {
      // The earlier tree only saves work, and its nodes may be gone.
      if (!previous || !isUnavailable(error)) throw error
      return saveTree(directory, options)
    },
  )
  progress?.begin('replicating', saved.tree.stored)
  const holders = await replicateTree(saved.tree, {
    blobs,
    priority: live && !progress ? 'sync' : undefined,
    onProgress: progress?.add,
    key: volumeKey(row),
    preferred: previous?.holders,
    patienceMs: timing.copyPatience,
    signal,
  })
  const warning = saved.unsaved
    ? message('volume.unsaved', { count: saved.unsaved, files: saved.notes.slice(0, 3) })
    : null
  return { tree: { ...saved.tree, holders }, warning, changing: saved.changing }
}

const isUnavailable = (error: unknown) => failedWith(error, 'not_found', 'node_unreachable', 'data_damaged')

/** Returns whether two trees are known to have the same names, modes and content. null is an empty tree. */
export async function haveSameFiles(blobs: Blobs, a: StoredTree, b: StoredTree | null): Promise<boolean> {
  const digestOf = async (tree: StoredTree | null) => {
    const digest = createHash('sha256')
    if (tree)
      for await (const { path, type, mode, sha256, target } of readManifest(blobs, tree))
        digest.update(JSON.stringify([path, type, mode, sha256, target]))
    return digest.digest('hex')
  }
  return (await digestOf(a)) === (await digestOf(b).catch(() => undefined))
}
