import type { Liveness, StoredReason } from '../../contract/index.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { imagesOn } from '../state/images.ts'
import type { BlobRow } from '../state/state.ts'
import { blockedGpus } from './blocked.ts'

/** The planner's inputs that are not part of the replicated state. */
export interface Surroundings {
  /** The leader's wall clock, ms. */
  readonly now: number
  readonly liveness: (node: string) => Liveness
  readonly diskLow: (node: string) => boolean
  /** GPUs that are not given out now, by UUID, and why: somebody else's processes, sick ones. */
  readonly blockedGpus: (node: string) => ReadonlyMap<string, StoredReason>
  /** Names of the images that lie there: what is there need not be fetched. */
  readonly images: (node: string) => ReadonlySet<string>
  /** How large an uploaded file is, by its digest, and which nodes have it. */
  readonly upload: (sha256: string) => Pick<BlobRow, 'bytes' | 'holders' | 'tree'> | undefined
}

const nothingBlocked: ReadonlyMap<string, StoredReason> = new Map()
const noImages: ReadonlySet<string> = new Set()

/** Returns surroundings in which all nodes are ready and nothing is blocked. */
export const calm = (now: number): Surroundings => ({
  now,
  liveness: () => 'ready',
  diskLow: () => false,
  blockedGpus: () => nothingBlocked,
  images: () => noImages,
  upload: () => undefined,
})

/** Returns the surroundings as this agent sees them. Followers use the leader's liveness table. */
export function surroundingsOf(cluster: Cluster, now: () => number): Surroundings {
  const live = cluster.peers.liveness()
  const state = cluster.state()
  return {
    ...calm(now()),
    liveness: (node) => live.get(node)?.liveness ?? 'unknown',
    diskLow: (node) => live.get(node)?.usage?.disk_low ?? false,
    blockedGpus: (node) => blockedGpus(state.nodes.get(node)?.gpus ?? [], live.get(node)?.usage ?? null),
    images: (node) => imagesOn(state, node),
    upload: (sha256) => state.blobs.get(sha256),
  }
}
