import { addressesOf } from '../address.ts'
import type { DataFolder } from '../store/identity/data-folder.ts'
import type { AgentOptions } from '../options.ts'
import { type AgentContext, type HostParts, Started } from './context.ts'
import { start } from './start.ts'
import { openCluster } from './cluster.ts'
import { openApi, openMonitor } from './api.ts'
import { openHost } from './node.ts'
import { openBlobStores } from './blob-stores.ts'
import { watchReplicas } from './replicas.ts'
import { openStores } from './stores.ts'
import { openPeers } from './peers.ts'
import { Versions } from '../upgrade/versions.ts'

export interface RunningAgent {
  readonly folder: DataFolder
  readonly advertise: string
  readonly loopback: string | undefined
  /** Resolves to the founder's password once the cluster is in the log; undefined for everybody else. */
  readonly founded: Promise<string | undefined>
  /** Resolves when this replica's state is to be made anew: stop it and start it again. */
  readonly outdated: Promise<void>
  /** Resolves when this node was removed from the cluster and its tasks are ended: it must not go on. */
  readonly removed: Promise<void>
  /** Resolves when another version is to take this one's place: stop it and end, its service starts the other. */
  readonly replaced: Promise<void>
  /** Leaves tasks running; the next start finds them again. */
  stop(): Promise<void>
}

/** The agent, wired. The only place that knows every room. */
export async function compose(
  folder: DataFolder,
  options: AgentOptions,
  { log, recent }: Pick<AgentContext, 'log' | 'recent'>,
  onFatal: (error: Error) => void,
  host: Partial<HostParts> = {},
): Promise<RunningAgent> {
  const started = new Started()
  started.add(folder, (it) => it.close())
  const versions = await Versions.open(process.env)
  const address = addressesOf(options)
  const basis: AgentContext = { folder, options, log, recent, onFatal, host, started, address, versions }
  try {
    const stores = await openStores(basis)
    const wire = await openPeers(basis, stores)
    const core = await openCluster(basis, stores, wire)
    const kept = await openBlobStores(basis, stores, wire, core.cluster)
    const host = await openHost(basis, stores, wire, core, kept)
    const monitor = openMonitor(basis, wire, core, host)
    const loopback = await openApi(basis, stores, wire, core, kept, host, monitor)
    const begun = await start(basis, stores, wire, core, kept, host, monitor, loopback)
    const outdated = watchReplicas(basis, stores, core)
    return {
      folder,
      advertise: basis.address.advertise,
      loopback,
      ...begun,
      outdated,
      stop: () => started.stop(),
    }
  } catch (error) {
    await started.stop()
    throw error
  }
}
