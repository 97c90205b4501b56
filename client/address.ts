import net from 'node:net'
import type { Client } from '../contract/api/client.ts'
import { ProblemError } from '../contract/api/problem.ts'

export const defaultPort = 7460

/**
 * Converts `host`, `host:port` or a URL to an origin. Throws ProblemError for an invalid address, and for plain HTTP
 * to another machine, which would expose the token.
 */
export function originOf(input: string): string {
  const text = input.trim().replace(/\/+$/, '')
  // Compiling Node's pattern for IPv6 takes 20 ms.
  const host = /:.*:/.test(text) && !text.includes('/') && net.isIPv6(text) ? `[${text}]` : text
  let url: URL
  try {
    url = new URL(/^https?:\/\//i.test(host) ? host : `https://${host}`)
  } catch {
    throw notAnAddress(input)
  }
  if (!url.hostname || url.username || url.password || url.search || url.hash || url.pathname !== '/')
    throw notAnAddress(input)
  if (url.protocol === 'http:' && !isLoopback(url.hostname))
    throw new ProblemError(
      'invalid_request',
      `Plain HTTP is only allowed for localhost, not for ${url.hostname}.`,
      { hint: `Use https://${url.hostname}:${url.port || defaultPort}.` },
    )
  // `URL` drops the scheme's default port. Our default differs, so read the port from the text.
  const port = /:(\d+)$/.exec(host)?.[1]
  const standard = url.protocol === 'http:' ? 80 : 443
  return `${url.protocol}//${url.hostname}:${port ?? (host.includes('://') ? standard : defaultPort)}`
}

const notAnAddress = (input: string) =>
  new ProblemError('invalid_request', `Invalid address ${JSON.stringify(input)}.`, {
    hint: `Use HOST, HOST:PORT or https://HOST:PORT. The default port is ${defaultPort}.`,
  })

export function isLoopback(hostname: string): boolean {
  const host = hostname.replace(/^\[|\]$/g, '')
  return host === 'localhost' || host === '::1' || (net.isIPv4(host) && host.startsWith('127.'))
}

/** Returns whether the text is a valid `HOST:PORT` for --advertise and --bind. */
export function isHostPort(text: string): boolean {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([A-Za-z0-9._-]+)):(\d{1,5})$/.exec(text)
  if (!match || Number(match[3]) < 1 || Number(match[3]) > 65535) return false
  return match[1] === undefined || net.isIPv6(match[1])
}

/** Returns the origins of all cluster members but a tie-breaker, for failover. */
export async function memberOrigins(client: Client): Promise<string[]> {
  const cluster = await client.call('cluster.get', { query: { consistency: 'local' } })
  return cluster.members
    .filter((m) => m.address && !m.tie_breaker)
    .map((m) => originOf(`https://${m.address}`))
}
