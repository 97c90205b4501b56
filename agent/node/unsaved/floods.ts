// The disk guard judges running tasks. A user can also fill a disk with several tasks that have ended.
import type { Cluster } from '../../cluster/cluster.ts'
import { storageOf } from '../../state/rules/storage.ts'
import { spareFloors } from '../../store/space.ts'
import { type DiskGuard, stopShare } from '../disk/guard.ts'
import { quotaOverdraft } from '../task/outputs.ts'
import type { UnsavedDirectories } from './directories.ts'

export interface FloodContext {
  readonly cluster: Pick<Cluster, 'state'>
  readonly unsaved: UnsavedDirectories
  readonly diskGuard: Pick<DiskGuard, 'levels'>
  /** Whether every node is too low on disk space to take a job. */
  readonly isClusterFull?: (() => boolean) | undefined
}

/** If a user's newest files are older than this, something else has filled the disk. */
const recentMs = 10 * 60_000

/** Deletes the unsaved files of users who have flooded this node. See docs/decisions/0075-unsaved-files.md. */
export async function discardFloods({
  cluster,
  unsaved,
  diskGuard,
  isClusterFull,
}: FloodContext): Promise<void> {
  for (const [owner, records] of Map.groupBy(unsaved.records.values(), (one) => one.owner)) {
    const { free, floor } = diskGuard.levels().files
    if (free >= spareFloors * floor || records.every(({ at }) => at < Date.now() - recentMs)) continue
    // The user's own files must reach the level, so that another user cannot shift the blame with a last write.
    const hasFilledTo = (floors: number) =>
      records.some(
        ({ at, availableBytes = Infinity }) =>
          availableBytes - unsaved.bytesOf(owner, at) < floors * floor &&
          unsaved.bytesOf(owner, at) >= floor / 4,
      )
    const { used, limit } = storageOf(cluster.state(), owner)
    const isEmergency = free < stopShare * floor && hasFilledTo(stopShare)
    const blocksCluster = used > quotaOverdraft * limit && hasFilledTo(spareFloors) && isClusterFull?.()
    if (isEmergency || blocksCluster)
      await unsaved.discard(owner, () => diskGuard.levels().files.free >= spareFloors * floor)
  }
}
