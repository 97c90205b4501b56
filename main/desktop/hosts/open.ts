import path from 'node:path'
import type { CurrentCluster } from '../current-cluster.ts'
import type { ProfileStore } from '../profiles.ts'
import { bundlesIn } from './bundles.ts'
import { Hosts } from './hosts.ts'
import { membershipOf } from './membership.ts'
import { unfinishedIn } from './unfinished.ts'

/** Creates the host manager. `data` is the app's data directory, and `agents` lists the directories that may contain bundles. */
export const openHosts = (
  data: string,
  agents: readonly string[],
  store: ProfileStore,
  cluster: CurrentCluster,
): Hosts =>
  new Hosts({
    knownHosts: path.join(data, 'known_hosts'),
    bundles: bundlesIn(agents),
    membership: membershipOf(store, cluster),
    unfinished: unfinishedIn(path.join(data, 'hosts.json')),
  })
