import type { Liveness, Prefetch, StoredReason } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { imagesOn } from '../state/images/queries.ts'
import { cachedKernelsOf } from '../state/images/kernels.ts'
import { storedInputsOf } from '../state/scheduling/prefetch.ts'
import type { BlobRow } from '../state/state.ts'
import { blockedGpus } from './blocked.ts'
import type { LostAttempt } from '../state/tasks/commands.ts'

/** The planner's inputs that are not part of the replicated state. */
export interface Surroundings {
  /** The leader's wall clock, ms. */
  readonly now: number
  readonly liveness: (node: string) => Liveness
  readonly diskLow: (node: string) => boolean
  /** Returns why GPUs cannot be allocated now, by UUID, such as a fault or a process from outside the cluster. */
  readonly blockedGpus: (node: string) => ReadonlyMap<string, StoredReason>
  /** Returns the names of the images that a node already has. */
  readonly images: (node: string) => ReadonlySet<string>
  /** Returns the size of an upload and the nodes that store it. */
  readonly upload: (sha256: string) => Pick<BlobRow, 'bytes' | 'holders' | 'tree'> | undefined
  /** Returns the size of each kernel, model, dataset and input that a workload starts with, and the nodes that store it. */
  readonly inputs?: (workload: string) => readonly Pick<BlobRow, 'bytes' | 'holders'>[]
  /** Returns the bytes of a pending task's inputs that nodes have prefetched, by node. */
  readonly prefetched?: (
    task: string,
  ) => readonly { readonly node: string; readonly bytes: number; readonly state?: Prefetch['state'] }[]
  /** The attempts on unreachable nodes whose loss policy allows a replacement by now. */
  readonly replaceable?: readonly LostAttempt[]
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

/** Returns the prefetches in the nodes' latest heartbeats, by task ID. */
export function prefetchesOf({ peers }: Pick<Cluster, 'peers'>) {
  const all = [...peers.liveness()].flatMap(
    ([node, { usage }]) => usage?.prefetches?.map((one) => ({ ...one, node })) ?? [],
  )
  return Map.groupBy(all, ({ task }) => task)
}

/** Returns the surroundings as this agent sees them. Followers use the leader's liveness table. */
export function surroundingsOf(cluster: Cluster, now: () => number): Surroundings {
  const live = cluster.peers.liveness()
  const state = cluster.state()
  let prefetches: ReturnType<typeof prefetchesOf> | undefined
  return {
    ...calm(now()),
    liveness: (node) => live.get(node)?.liveness ?? 'unknown',
    diskLow: (node) => live.get(node)?.usage?.disk_low ?? false,
    blockedGpus: (node) => blockedGpus(state.nodes.get(node)?.gpus ?? [], live.get(node)?.usage ?? null),
    images: (node) => imagesOn(state, node),
    upload: (sha256) => state.blobs.get(sha256),
    inputs: (workload) => [...cachedKernelsOf(state, workload), ...storedInputsOf(state, workload)],
    prefetched: (task) => (prefetches ??= prefetchesOf(cluster)).get(task) ?? [],
  }
}
