import path from 'node:path'
import * as onboarding from '../../../onboarding/index.ts'
import type { CurrentCluster } from '../current-cluster.ts'
import type { ProfileStore } from '../profiles.ts'
import { agentSource, type OwnAgents } from './bundles.ts'
import { Hosts } from './hosts.ts'
import { membershipOf } from './membership.ts'
import { unfinishedIn } from './unfinished.ts'

/** Creates the host manager. `data` is the app's data directory. SSH connections wait for `shellReady`. */
export function openHosts(
  data: string,
  app: { agents: OwnAgents; version: string; shellReady: () => Promise<void> },
  store: ProfileStore,
  cluster: CurrentCluster,
): Hosts {
  const membership = membershipOf(store, cluster)
  return new Hosts({
    knownHosts: path.join(data, 'known_hosts'),
    agents: agentSource(app.agents, app.version, membership.ask),
    membership,
    unfinished: unfinishedIn(path.join(data, 'hosts.json')),
    engine: { ...onboarding, connect: (...args) => app.shellReady().then(() => onboarding.connect(...args)) },
  })
}
