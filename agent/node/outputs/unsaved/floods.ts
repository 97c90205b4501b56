// The disk guard judges running tasks. A user can also fill a disk with several tasks that have ended.
import type { Cluster } from '../../../cluster-interface/cluster.ts'
import { storageOf } from '../../../state/storage/storage.ts'
import { spareFloors } from '../../../store/space.ts'
import { type DiskGuard, stopShare } from '../../host/disk/guard.ts'
import type { UnsavedDirectories } from '../../attempt/unsaved-directories.ts'
import { pools } from '../../host/disk/usage.ts'
import { quotaOverdraft } from '../../attempt/output-rules.ts'

export interface FloodContext {
  readonly cluster: Pick<Cluster, 'state'>
  readonly unsaved: UnsavedDirectories
  readonly diskGuard: Pick<DiskGuard, 'levels'>
  /** Whether every node is too low on disk space to take a job. */
  readonly isClusterFull?: (() => boolean) | undefined
}

/** Older files are not the cause of a disk that is full now. */
const recentMs = 10 * 60_000

/** Deletes the unsaved files of users who have flooded this node. See docs/decisions/0075-unsaved-files.md. */
export async function discardFloods({
  cluster,
  unsaved,
  diskGuard,
  isClusterFull,
}: FloodContext): Promise<void> {
  const recent = [...unsaved.records.values()].filter(({ at }) => at > Date.now() - recentMs)
  for (const { owner, at, baseline } of recent.sort((a, b) => b.at - a.at))
    for (const pool of pools) {
      const { free, floor } = diskGuard.levels()[pool]
      if (free >= spareFloors * floor || !baseline) continue
      // The user's own files must reach the level, so that another user cannot shift the blame with a last write.
      const own = unsaved.bytesOf(owner, at, pool)
      const left = Math.max(free, (baseline.free[pool] ?? Infinity) + baseline[pool] - own)
      const { used, limit } = storageOf(cluster.state(), owner)
      const blocksCluster = used > quotaOverdraft * limit && own >= floor / 4 && isClusterFull?.()
      if (left < (blocksCluster ? spareFloors : stopShare) * floor)
        await unsaved.discard(owner, at, () => diskGuard.levels()[pool].free >= spareFloors * floor)
    }
}
