import { createSocket } from 'node:dgram'
import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { isIPv6 } from 'node:net'
import { message } from '../../../contract/messages/cluster.ts'
import { deviceOf, isLoopback } from '../../net/listen-address.ts'
import { parseAddress } from '../../net/host-port.ts'
import type { NodeRow } from '../../state/state.ts'
import { StartFailure } from '../attempt/runtime.ts'

type Node = Pick<NodeRow, 'id' | 'name' | 'address'>

export interface GangAddresses {
  /** IP addresses by node ID. */
  readonly ips: ReadonlyMap<string, string>
  /** The name of this node's interface that leads to the others. */
  readonly device: string | undefined
}

/** Resolves the addresses of a gang's nodes, so that its tasks need no DNS. Throws StartFailure. */
export async function addressesOfNodes(nodes: readonly Node[], self: string): Promise<GangAddresses> {
  const resolved = await Promise.all(nodes.map(async (node) => [node.id, await ipOf(node)] as const))
  const ips = new Map(resolved)
  const own = ips.get(self) ?? '127.0.0.1'
  const remote = [...ips.values()].find((ip) => ip !== own && !isLoopback(ip))
  // Debian resolves a host's own name to 127.0.1.1, and an address behind NAT is on no interface.
  const isUsable = !isLoopback(own) && deviceOf(own) !== undefined
  const local = remote && !isUsable ? await sourceAddress(remote).catch(() => own) : own
  if (isLoopback(own)) ips.set(self, local)
  return { ips, device: deviceOf(isLoopback(local) ? '127.0.0.1' : local) }
}

async function ipOf({ name, address }: Node): Promise<string> {
  const host = parseAddress(address)?.host ?? address
  try {
    return (await lookup(host, { order: 'ipv4first' })).address
  } catch (error) {
    const text = message('gang.unresolved', { node: name, host, cause: (error as Error).message })
    throw new StartFailure('start_failed', text, error)
  }
}

/** Connecting a UDP socket sends nothing, but makes the kernel choose the route. */
async function sourceAddress(remote: string): Promise<string> {
  const socket = createSocket(isIPv6(remote) ? 'udp6' : 'udp4')
  try {
    socket.connect(9, remote)
    await once(socket, 'connect')
    return socket.address().address
  } finally {
    socket.close()
  }
}
