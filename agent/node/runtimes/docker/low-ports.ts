// NFS and other services take a source port below 1024 as proof that the host's root sent a request.
import { readFile } from 'node:fs/promises'
import { message } from '../../../../contract/messages/cluster.ts'
import { absent } from '../../host/files.ts'
import { type Launch, StartFailure } from '../../attempt/runtime.ts'

/** Sysctls for a network namespace. Docker's default lets every user bind every port. The setting covers IPv6 too. */
export const lowPortsClosed = { 'net.ipv4.ip_unprivileged_port_start': '1024' }
export const lowPortsOpen = { 'net.ipv4.ip_unprivileged_port_start': '0' }

export const servesLowPort = ({ serverPort = Infinity }: Launch): boolean => serverPort < 1024

/** Throws StartFailure if a server that is not behind the firewall cannot bind its port. */
export async function checkUnfilteredPort(launch: Launch, isOnHostNetwork: boolean): Promise<void> {
  const { serverPort: port = 0, asks } = launch
  if (!servesLowPort(launch) || asks.capabilities?.includes('NET_BIND_SERVICE')) return
  const firstOfHost = await readFile('/proc/sys/net/ipv4/ip_unprivileged_port_start', 'utf8').catch(absent)
  if (isOnHostNetwork && port >= Number(firstOfHost)) return
  throw new StartFailure('port_privileged', message('network.low_port', { port }))
}
