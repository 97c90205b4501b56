import net from 'node:net'
import { ProblemError } from '../../contract/api/problem.ts'

const defaultPort = 7460

/**
 * Converts `host`, `host:port` or a URL to an origin. Throws ProblemError for an invalid address, and for plain HTTP to
 * another machine, which would expose passwords.
 */
export function originOf(input: string): string {
  const text = input.trim().replace(/\/+$/, '')
  const host = net.isIPv6(text) ? `[${text}]` : text
  const url = URL.parse(/^https?:\/\//i.test(host) ? host : `https://${host}`)
  if (!url?.hostname || url.pathname !== '/' || url.username || url.password || url.search || url.hash)
    throw refused(`Invalid address ${JSON.stringify(input)}.`)
  if (url.protocol === 'http:' && !isLoopback(url.hostname))
    throw refused(`Plain HTTP is allowed only for localhost, not for ${url.hostname}.`)
  // URL drops the standard ports, so the port is read from the text.
  const standard = url.protocol === 'http:' ? 80 : 443
  const port = /:(\d+)$/.exec(host)?.[1] ?? (host.includes('://') ? standard : defaultPort)
  return `${url.protocol}//${url.hostname}:${port}`
}

const refused = (message: string) =>
  new ProblemError('invalid_request', message, {
    hint: `Use HOST or HOST:PORT (the default port is ${defaultPort}).`,
  })

function isLoopback(hostname: string): boolean {
  return (
    hostname === 'localhost' || hostname === '[::1]' || (net.isIPv4(hostname) && hostname.startsWith('127.'))
  )
}
