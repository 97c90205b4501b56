// Gives tasks the site's HTTP proxy, and keeps traffic within the cluster away from any proxy.
import { isLoopback } from '../../net/listen-address.ts'
import { parseAddress } from '../../net/host-port.ts'
import { hostnameOf, publicAccessOf } from '../../state/settings/public-access.ts'
import type { State } from '../../state/state.ts'
import type { Launch } from '../attempt/runtime.ts'

type Variables = Readonly<Record<string, string | undefined>>

/** Returns the cluster's own names and addresses. `api` is the URL at which tasks reach their agent. */
export const clusterHosts = (state: State, api: string): string[] => [
  ...['localhost', '127.0.0.1', '::1'],
  ...[api, ...publicAccessOf(state).urls].map((url) => hostnameOf(url).replaceAll(/[[\]]/g, '')),
  ...[...state.nodes.values()].flatMap(({ name, address }) => [name, parseAddress(address)?.host ?? name]),
]

/**
 * Returns the proxy variables to add to `given`, the variables of the user and the image, which take precedence.
 * `no_proxy` is set even without a proxy, because a script can export one.
 */
export function proxyVariables(
  { clusterHosts, peers }: Pick<Launch, 'clusterHosts' | 'peers'>,
  given: Variables,
  site: Variables = process.env,
): Record<string, string> {
  if (!clusterHosts) return {}
  const read = (from: Variables, name: string) => from[name] ?? from[name.toUpperCase()]
  const added: Record<string, string> = {}
  for (const name of ['http_proxy', 'https_proxy', 'all_proxy']) {
    const url = read(site, name)
    if (url && isForTasks(url) && read(given, name) === undefined)
      added[name] = added[name.toUpperCase()] = url
  }
  const listed = [given, site].flatMap((from) => read(from, 'no_proxy')?.match(/[^\s,]+/g) ?? [])
  const ranks =
    peers?.hosts.flatMap((entry) => (entry.includes('::ffff:') ? [] : entry.split(/:(.*)/, 2))) ?? []
  // Most programs understand * only as the whole value.
  const exempt = listed.includes('*') ? '*' : [...new Set([...listed, ...clusterHosts, ...ranks])].join()
  return { ...added, no_proxy: exempt, NO_PROXY: exempt }
}

/** Every user could read a password in the URL, and a container cannot reach the host's loopback. */
export const isForTasks = (url: string): boolean =>
  !url.includes('@') && !isLoopback(hostnameOf(url.includes('://') ? url : `http://${url}`))
