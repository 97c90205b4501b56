import { join } from 'node:path'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { parseAddress } from '../net/host-port.ts'
import { dnsNames } from '../node/host/detect/dns-names.ts'
import { adminSubnets, type SubnetSettings } from '../node/runtimes/docker/subnets.ts'
import { settingOf } from '../state/settings/config.ts'
import { every } from '../time/every.ts'
import { period } from '../time/time-scale.ts'
import type { AgentContext } from './context.ts'

const hostOf = (address: string) => parseAddress(address)?.host ?? address

/** Tracks the host's DNS names, and the addresses that its Docker networks must avoid. Calls `onChange` for new names. */
export async function watchHostNetwork(
  { started, address, folder }: Pick<AgentContext, 'started' | 'address' | 'folder'>,
  cluster: Pick<Cluster, 'state' | 'self'>,
  onChange: () => void,
) {
  const admins = await adminSubnets(join(folder.path, 'node', 'admin-subnets'))
  const stopping = started.add(new AbortController(), (it) => it.abort())
  let found: string[] | undefined
  let reported: string[] | undefined
  const names = () => found ?? cluster.state().nodes.get(cluster.self.node)?.inventory?.dns_names ?? []
  // The lookup runs in the background, because a dead DNS server must not delay the node's report.
  async function lookUp() {
    found = (await dnsNames(hostOf(address.advertise), stopping.signal)) ?? found
    const isStale = reported && reported.join() !== names().join()
    if (isStale && !stopping.signal.aborted) onChange()
  }
  void lookUp()
  started.add(
    every(period(60_000), () => void lookUp()),
    (stop) => stop(),
  )
  return {
    inventory() {
      reported = names()
      return {
        ...(reported.length > 0 && { dns_names: reported }),
        ...(admins.length > 0 && { admin_subnets: admins }),
      }
    },
    subnets: (): SubnetSettings => {
      const nodes = [...cluster.state().nodes.values()]
      const ofNodes = nodes.flatMap((node) => [
        hostOf(node.address),
        ...(node.inventory?.admin_subnets ?? []),
      ])
      const range = settingOf(cluster.state(), 'subnet-range') ?? undefined
      return { range, reserved: [...admins, ...ofNodes] }
    },
  }
}
