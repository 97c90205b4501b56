import { hostOnlyRanges } from '../../../../contract/cluster/hosts.ts'
import type { ContainerPolicy } from '../../../../contract/cluster/policy.ts'
import { type Destination, parseDestination } from '../../../../contract/grammar/destination.ts'

export interface FirewallSettings {
  readonly network?: ContainerPolicy['network']
  /** The agent's TCP ports. Tasks reach them on their own host whatever the policy denies. */
  readonly agentPorts: readonly number[]
}

/** The ports of rpcbind, NFS and mountd. */
const nfsPorts = '-m multiport --dports 111,2049,20048'

/** A reset fails a TCP connection at once. The kernel limits the rate of ICMP errors. */
const reject = (match: string) => [
  `-p tcp ${match} -j REJECT --reject-with tcp-reset`,
  `-p udp ${match} -j REJECT`,
]

/**
 * Returns the rules for packets from a bridge, in order, as arguments of `iptables -A CHAIN`. They never accept a
 * packet, so the host's own firewall still applies. See iptables-extensions(8).
 */
export function bridgeRules(
  bridge: string,
  family: 4 | 6,
  { network, agentPorts }: FirewallSettings,
): string[] {
  const discovery = family === 6 ? ['neighbour-solicitation', 'neighbour-advertisement'] : []
  return [
    // A server on port 80 may answer, but may not open a connection from that port.
    '-m conntrack --ctdir REPLY -j RETURN',
    `-o ${bridge} -j RETURN`,
    ...discovery.map((type) => `-p ipv6-icmp --icmpv6-type ${type} -j RETURN`),
    ...reject('--sport 0:1023'),
    ...agentPorts.map((port) => `-p tcp --dport ${port} -m addrtype --dst-type LOCAL -j RETURN`),
    ...byPrecedence(network)
      .filter((entry) => entry.family === family)
      .flatMap(entryRules),
    ...reject(nfsPorts),
  ]
}

type Entry = Destination & { readonly isAllowed: boolean }

/** The smallest range comes first, then one with a port. On a tie, deny precedes allow, and both precede the defaults. */
function byPrecedence(network: FirewallSettings['network']): Entry[] {
  const entries = (texts: readonly string[] = [], isAllowed = false): Entry[] =>
    texts.flatMap((text) => parseDestination(text) ?? []).map((one) => ({ ...one, isAllowed }))
  return [
    ...entries(network?.deny),
    ...entries(network?.allow, true),
    // Clouds serve DNS at the address of their metadata service.
    ...entries(hostOnlyRanges, true).map((one) => ({ ...one, port: 53 })),
    ...entries(hostOnlyRanges),
  ].sort((a, b) => b.prefix - a.prefix || (b.port ?? 0) - (a.port ?? 0))
}

function entryRules({ address, prefix, port, isAllowed }: Entry): string[] {
  // This matches the address that the task dialed, even if the host redirects it to a proxy.
  const range = `-m conntrack --ctorigdst ${address}/${prefix}`
  if (port === undefined)
    return isAllowed
      ? [...reject(`${range} ${nfsPorts}`), `${range} -j RETURN`]
      : [...reject(range), `${range} -j REJECT`]
  const match = `${range} --ctorigdstport ${port}`
  return isAllowed ? [`${match} -j RETURN`] : reject(match)
}
