import type { Member } from '../cluster/member.ts'
import { LocalBlobs } from '../store/blobs.ts'
import { Incoming } from '../store/incoming.ts'
import { ReplicatedBlobs } from '../store/replicated-blobs.ts'
import { ReplicatedStreams } from '../store/replicated-streams.ts'
import { LocalStreams } from '../store/streams.ts'
import type { AgentContext } from './context.ts'
import type { Stores } from './stores.ts'
import type { Wire } from './peers.ts'

/** Opens the replicated stores for blobs and streams. */
export async function openBlobStores(
  { folder, log, started }: AgentContext,
  { space, nodes }: Stores,
  { peers }: Wire,
  cluster: Member,
) {
  const group = { peers, self: cluster.self.node, nodes: () => [...nodes().keys()] }
  const local = await LocalBlobs.open(folder.path, space)
  const blobs = new ReplicatedBlobs({ ...group, local })
  started.add(blobs, (it) => it.close())
  const streams = new ReplicatedStreams({ ...group, local: await LocalStreams.open(folder.path, space), log })
  started.add(streams, (it) => it.close())
  const incoming = await Incoming.open({ ...group, local, data: folder.path, space })
  started.add(incoming, (it) => it.close())
  return { blobs, streams, incoming }
}

export type BlobStores = Awaited<ReturnType<typeof openBlobStores>>
