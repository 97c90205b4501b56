import { LocalBlobs } from '../store/blobs/local-blobs.ts'
import { Incoming } from '../store/blobs/incoming-blobs.ts'
import { ReplicatedBlobs } from '../store/blobs/replicated-blobs.ts'
import { ReplicatedStreams } from '../store/streams/replicated-streams.ts'
import { LocalStreams } from '../store/streams/local-streams.ts'
import type { AgentContext } from './context.ts'
import type { Stores } from './stores.ts'
import type { Wire } from './peers.ts'
import { OutputStorage } from '../store/output-storage.ts'
import type { Core } from './cluster.ts'
import { ReplicationStatus } from '../store/upkeep/replication-status.ts'
import { Scrubber } from '../store/upkeep/scrubber.ts'
import { serversOf } from '../state/tasks/servers.ts'
import { settingOf } from '../state/settings/config.ts'

/** Opens the replicated stores for blobs and streams. */
export async function openBlobStores(
  { folder, log, started }: AgentContext,
  { space, nodes }: Stores,
  { peers, listener: { expected } }: Wire,
  { cluster, sealer, tracking }: Core,
) {
  const group = { peers, self: cluster.self.node, nodes: () => [...serversOf({ nodes: nodes() }).keys()] }
  const local = await LocalBlobs.open(folder.store, space)
  const outputStorage = new OutputStorage(cluster, sealer.open.bind(sealer))
  const backgroundRate = () => settingOf(cluster.state(), 'bandwidth') ?? undefined
  const blobs = new ReplicatedBlobs({ ...group, local, outputStorage, log, expected, backgroundRate })
  started.add(blobs, (it) => it.close())
  tracking.replica.catchUp.transfers = blobs.transfers
  const streams = new ReplicatedStreams({
    ...group,
    local: await LocalStreams.open(folder.store, space),
    log,
    outputStorage,
  })
  started.add(streams, (it) => it.close())
  blobs.addLeaseSource(() => tracking.spool.blobs())
  await blobs.downloads.sweep()
  const incoming = new Incoming({ ...group, blobs })
  const replication = new ReplicationStatus(cluster, tracking)
  const scrubber = new Scrubber({ cluster, blobs, streams, tracking, log })
  return { blobs, streams, incoming, outputStorage, replication, scrubber }
}

export type BlobStores = Awaited<ReturnType<typeof openBlobStores>>
