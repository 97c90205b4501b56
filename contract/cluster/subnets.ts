// Chooses IPv4 subnets for Docker's bridges. A host cannot reach other machines in the subnet of one of its bridges.
import { parseDestination } from '../grammar/destination.ts'

/**
 * The ranges that are tried in order, unless the admin sets one. The first is within 172.16.0.0/12, for which many hosts
 * have Docker-specific firewall rules. The last (RFC 2544) is for hosts whose VPN routes all private addresses.
 */
export const defaultRanges = ['172.27.128.0/17', '10.227.128.0/17', '198.19.128.0/17']

/** A Linux bridge has at most 1,023 ports, so a larger subnet would not hold more containers. */
const subnetPrefix = 22
const nonPublic = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10', '198.18.0.0/15']

/** Parses `ADDRESS[/PREFIX]` into its first address and the one after its last. Anything but IPv4 gives NaN. */
function bounds(text: string): { first: number; end: number } {
  const { family, address = '', prefix = 32 } = parseDestination(text) ?? {}
  const value = family === 4 ? address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0) : NaN
  const size = 2 ** (32 - prefix)
  const first = value - (value % size)
  return { first, end: first + size }
}

const dotted = (value: number) => [24, 16, 8, 0].map((shift) => (value >>> shift) & 255).join('.')
const prefixOf = (subnet: string) => Number(subnet.split('/')[1] ?? 32)

export function overlaps(one: string, other: string): boolean {
  const a = bounds(one)
  const b = bounds(other)
  return a.first < b.end && b.first < a.end
}

export const isInside = (inner: string, outer: string): boolean =>
  overlaps(inner, outer) && prefixOf(inner) >= prefixOf(outer)

/** Returns the subnet with this prefix length that contains an IPv4 address or a smaller subnet. */
export const subnetAround = (address: string, prefix: number): string =>
  `${dotted(bounds(`${address.split('/')[0]}/${prefix}`).first)}/${prefix}`

/** Returns whether the text is a non-public range with space for at least four subnets. */
export const isSubnetRange = (text: string): boolean =>
  prefixOf(text) <= subnetPrefix - 2 &&
  nonPublic.some((range) => isInside(text, range)) &&
  subnetAround(text, prefixOf(text)) === text

/**
 * Returns a /22 within `ranges` that overlaps nothing in `used` or `clients`, or undefined. A client's next address and
 * those of its colleagues are probably nearby, so the /16 around each client is the last choice. `seed` selects where the
 * search of a range starts.
 */
export function freeSubnet(
  ranges: readonly string[],
  { used, clients }: { readonly used: readonly string[]; readonly clients: readonly string[] },
  seed = 0,
): string | undefined {
  const size = 2 ** (32 - subnetPrefix)
  const nearby = clients.filter((one) => bounds(one).first >= 0).map((one) => subnetAround(one, 16))
  for (const avoided of [nearby, clients])
    for (const range of ranges) {
      const taken = [...used, ...avoided].filter((one) => overlaps(one, range)).map(bounds)
      const { first, end } = bounds(range)
      for (let offset = 0; offset < end - first; offset += size) {
        const at = first + ((seed * size + offset) % (end - first))
        if (!taken.some((one) => one.first < at + size && at < one.end))
          return `${dotted(at)}/${subnetPrefix}`
      }
    }
  return undefined
}

/** The files that `parseHostNetwork` reads. Unlike /proc/net/route, fib_trie has all routing tables. */
export const hostNetworkFiles = [
  '/proc/net/fib_trie',
  '/proc/net/tcp',
  '/proc/net/tcp6',
  '/etc/resolv.conf',
  '/run/systemd/resolve/resolv.conf',
]

/** The IPv4 addresses that a host needs to reach. */
export interface HostNetwork {
  /** Routes broader than a /8 are left out: they are default routes, or a VPN's replacement for one. */
  readonly routes: readonly { readonly subnet: string; readonly isDirect: boolean }[]
  readonly resolvers: readonly string[]
  /** The other ends of the established TCP connections. */
  readonly peers: readonly string[]
  /** The peers that connected to this host. Unlike SSH_CONNECTION, they are also known under sudo and systemd. */
  readonly clients: readonly string[]
}

/** The local port, the remote IPv4 address (if it is one), and the state. See proc_net(5). */
const socketLine = /^ *\d+: \w+:(\w{4}) (?:(?:0{16}FFFF0000)?(\w{8})|\w{32}):\w{4} (01|0A) /gm

/** Parses the concatenated content of `hostNetworkFiles`, from a little-endian host. */
export function parseHostNetwork(text: string): HostNetwork {
  const routes = [...text.matchAll(/\|-- ([\d.]+)((?:\n +\/.*)+)/g)].flatMap(([, address, entries = '']) =>
    [...entries.matchAll(/\/(\d+) (\w+)/g)]
      .filter(([, prefix]) => Number(prefix) >= 8)
      .map(([, prefix, scope]) => ({ subnet: `${address}/${prefix}`, isDirect: scope !== 'universe' })),
  )
  const sockets = [...text.matchAll(socketLine)].map(([, port, hex, state]) => ({
    port,
    listens: state === '0A',
    peer: hex && dotted(parseInt(hex, 16)).split('.').reverse().join('.'),
  }))
  const served = new Set(sockets.filter(({ listens }) => listens).map(({ port }) => port))
  const peersOf = (some: typeof sockets) => [
    ...new Set(some.flatMap(({ listens, peer }) => (!listens && peer ? peer : []))),
  ]
  return {
    routes,
    resolvers: [...text.matchAll(/^nameserver\s+(\S+)/gm)].map(([, address = '']) => address),
    peers: peersOf(sockets),
    clients: peersOf(sockets.filter(({ port }) => served.has(port))),
  }
}
