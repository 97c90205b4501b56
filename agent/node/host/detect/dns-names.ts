import { readFile } from 'node:fs/promises'
import { hostname, networkInterfaces } from 'node:os'
import { overlaps } from '../../../../contract/cluster/subnets.ts'
import { isLoopback } from '../../../net/listen-address.ts'
import { ask, failureOf } from '../tool.ts'

const maxNames = 4

/**
 * Returns this host's full DNS names: those of its host name, of that name in each search domain, and of `address`.
 * Returns undefined if the resolver does not respond. A lookup in this process could not be cancelled, so getent(1) does it.
 */
export async function dnsNames(address: string, signal?: AbortSignal): Promise<string[] | undefined> {
  const settings = await readFile('/etc/resolv.conf', 'utf8').catch(() => '')
  const domains = /^(?:search|domain)\s+(.*)/m.exec(settings)?.[1]?.match(/\w[\w.-]*/g) ?? []
  const asked = [hostname(), address, ...domains.map((domain) => `${hostname()}.${domain}`)]
  const interfaces = Object.values(networkInterfaces()).flatMap((all = []) => all)
  const resolvers = [...settings.matchAll(/^nameserver\s+([\d.]+)$/gm)].map(([, ip = '']) => ip)
  const isNear = (resolver: string) => interfaces.some(({ cidr }) => cidr && overlaps(cidr, resolver))
  // Without a sign of the site's own DNS, the query could go to the internet, which an idle agent never contacts.
  const sources = domains.length || resolvers.some(isNear) ? [] : ['--service=files']
  const output = await ask('getent', [...sources, 'hosts', '--', ...asked], 20_000, signal).catch(
    (error: unknown) =>
      // Exit code 2 means that some of the names were not found.
      failureOf(error).code === 2 ? failureOf(error).stdout : undefined,
  )
  if (output === undefined) return undefined
  const own = [address, ...interfaces.map((one) => one.address)]
  const names = output.split('\n').flatMap((line) => {
    const [ip = '', ...found] = line.toLowerCase().split(/\s+/)
    return isLoopback(ip) || own.includes(ip) ? found : []
  })
  const full = names.filter((name) => name.includes('.') && !name.startsWith('localhost'))
  return [...new Set(full)].slice(0, maxNames)
}
