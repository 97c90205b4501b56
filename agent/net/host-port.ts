import { isIP } from 'node:net'

const pattern = /^(?:\[([0-9a-fA-F:.]+)\]|([A-Za-z0-9._-]{1,253})):([0-9]{1,5})$/

/** Parses `HOST:PORT` or `[IPV6]:PORT`. Returns undefined if the address is invalid. */
export function parseAddress(address: string): { host: string; port: number } | undefined {
  const [, ipv6, name, digits] = pattern.exec(address) ?? []
  const host = ipv6 ?? name
  const port = Number(digits)
  if (!host || port < 1 || port > 65_535 || (ipv6 !== undefined && isIP(ipv6) !== 6)) return undefined
  return { host, port }
}

export function formatAddress(host: string, port: number): string {
  return isIP(host) === 6 ? `[${host}]:${port}` : `${host}:${port}`
}

/** Returns the TLS connection options for an address. Without a server name, an agent presents the cluster's certificate. */
export function tlsEndpoint(address: string): { host: string; port: number; servername: string } {
  const parsed = parseAddress(address)
  if (!parsed) throw new Error(`invalid address ${address}: expected HOST:PORT`)
  return { ...parsed, servername: '' }
}
