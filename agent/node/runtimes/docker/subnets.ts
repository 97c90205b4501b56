// Decides which subnets this node's Docker networks may have (docs/admin/install.md#subnets-of-tasks).
import { lookup } from 'node:dns/promises'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { networkInterfaces } from 'node:os'
import path from 'node:path'
import type Docker from 'dockerode'
import {
  defaultRanges,
  freeSubnet,
  hostNetworkFiles,
  isInside,
  overlaps,
  parseHostNetwork,
  subnetAround,
} from '../../../../contract/cluster/subnets.ts'
import { isLoopback, localBridge } from '../../../net/listen-address.ts'
import { within } from '../../host/deadline.ts'

export interface SubnetSettings {
  /** The range that the admin has set. */
  readonly range?: string | undefined
  /** The addresses or names of the nodes, and the subnets from which they were installed. */
  readonly reserved: readonly string[]
}

const maxAdminSubnets = 32
const textOf = (file: string) => readFile(file, 'utf8').catch(() => '')
const hostNetwork = async () => parseHostNetwork((await Promise.all(hostNetworkFiles.map(textOf))).join('\n'))
const rangesOf = ({ range }: SubnetSettings) => (range ? [range] : defaultRanges)
const subnetsOf = ({ IPAM }: Docker.NetworkInspectInfo) =>
  IPAM?.Config?.flatMap(({ Subnet }) => Subnet ?? []) ?? []

/** Returns whether a network is outside the range, as those of version 0.4 are, or hides a node or an admin. */
export function isMisplaced(network: Docker.NetworkInspectInfo, settings: SubnetSettings): boolean {
  // The engine may add an IPv6 subnet.
  const subnet = subnetsOf(network).find((one) => !one.includes(':')) ?? ''
  const isInRange = rangesOf(settings).some((range) => isInside(subnet, range))
  return !isInRange || settings.reserved.some((one) => overlaps(one, subnet))
}

/** Returns a subnet that hides nothing that this host is known to need, or undefined if the range has none. */
export async function chooseSubnet(docker: Docker, settings: SubnetSettings, seed = 0) {
  const resolved = (host: string) =>
    within(2000, lookup(host, 4), 'DNS').then(
      ({ address }) => address,
      () => host,
    )
  const clients = await Promise.all(
    settings.reserved.map(async (one) => (one.includes('/') ? one : resolved(one))),
  )
  const networks = (await docker.listNetworks()).flatMap(subnetsOf)
  const { routes, resolvers, peers } = await hostNetwork()
  // An admin may set aside a part of a site that is routed as a whole, such as 10.0.0.0/8.
  const { range } = settings
  const isSite = ({ subnet, isDirect }: (typeof routes)[number]) =>
    !!range && !isDirect && subnet !== range && isInside(range, subnet)
  const routed = routes.filter((route) => !isSite(route)).map(({ subnet }) => subnet)
  return freeSubnet(
    rangesOf(settings),
    { used: [...networks, ...routed, ...resolvers, ...peers], clients },
    seed,
  )
}

export const noSubnetError = (settings: SubnetSettings): Error =>
  new Error(
    `Cannot create a Docker network for tasks: every /22 in ${rangesOf(settings).join(', ')} overlaps a route, ` +
      'a Docker network, a DNS server, a node or a client of this host. ' +
      'Set a range that your site does not use: submarine cluster config set subnet-range CIDR',
  )

/**
 * Returns the /24 subnets of the clients that were connected to this host when the agent first started. The installing
 * admin is one of them. They are saved in `file`, because a network may be created again when the admin is away.
 */
export async function adminSubnets(file: string): Promise<string[]> {
  const saved = await textOf(file)
  if (saved) return saved.match(/\S+/g) ?? []
  const bridges = Object.entries(networkInterfaces()).flatMap(([name, all = []]) =>
    localBridge.test(name) ? all.map(({ cidr }) => cidr ?? '') : [],
  )
  const isLocal = (client: string) => isLoopback(client) || bridges.some((one) => overlaps(one, client))
  const clients = (await hostNetwork()).clients.filter((client) => !isLocal(client))
  const subnets = [...new Set(clients.map((client) => subnetAround(client, 24)))].slice(0, maxAdminSubnets)
  // An agent must also start on a full disk.
  await mkdir(path.dirname(file), { recursive: true })
    .then(() => writeFile(file, `${subnets.join('\n')}\n`, { flush: true }))
    .catch(() => undefined)
  return subnets
}
