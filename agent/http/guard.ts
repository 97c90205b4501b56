import { isIP } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { FastifyRequest } from 'fastify'
import { ProblemError } from '../../contract/index.ts'
import type { CoreServices } from '../api/index.ts'
import { formatAddress } from '../net/host-port.ts'

/** Matches the console's pages, which any site may link to, but not the API or the metrics. */
const isPage = /^\/(?!(?:mlflow\/)?api(?:[/?]|$)|metrics(?:[/?]|$))/
const changing = new Set(['POST', 'PUT', 'PATCH', 'DELETE'])

export interface GuardDeps {
  /** This machine's names and the addresses of all nodes, as HOST or HOST:PORT. */
  readonly hosts: readonly string[]
  readonly publicUrls: readonly string[]
}

/**
 * Protects against requests from other sites. Only the cluster's own host names are served, which prevents DNS
 * rebinding. Only the console's origin may make changes, which prevents cross-site request forgery.
 */
export function guard(request: FastifyRequest, deps: GuardDeps): void {
  const host = hostOf(request)
  checkHost(host, deps)
  const own = [`${schemeOf(request)}://${host}`, ...deps.publicUrls]
  if (changing.has(request.method)) checkOrigin(request, own)
  else if (!isPage.test(request.url)) checkReader(request, own)
}

const schemeOf = ({ raw }: FastifyRequest) => ((raw.socket as TLSSocket).encrypted ? 'https' : 'http')

const hostOf = ({ headers }: FastifyRequest) =>
  (headers.host ?? String(headers[':authority'] ?? '')).toLowerCase()

/** How a client reaches this agent. */
export interface Entry {
  /** Always with its port. It holds only the characters of a host name or address. */
  readonly origin: string
  /** Whether a tunnel or proxy is in between, so that the agent's other ports are not at this name. */
  readonly isForwarded: boolean
  /** Whether the client sees a certificate of the cluster's CA. */
  readonly needsCa: boolean
}

export function entryOf(
  request: FastifyRequest,
  { publicAccess, cluster }: Pick<CoreServices, 'publicAccess' | 'cluster'>,
): Entry {
  const scheme = schemeOf(request)
  const { headers } = request
  const { localPort, servername } = request.raw.socket as TLSSocket
  const publicUrl = publicUrlOf(request, publicAccess.urls())
  const requestHost = split(publicUrl ? new URL(publicUrl).host : hostOf(request), scheme)
  if (!requestHost) throw new ProblemError('foreign_host')
  const address = formatAddress(requestHost.name, requestHost.port)
  const isProxied = !!publicUrl && (servername !== requestHost.name || 'x-forwarded-for' in headers)
  return {
    origin: `${scheme}://${address}`,
    isForwarded: requestHost.port !== localPort && !cluster.addresses().includes(address),
    needsCa: scheme === 'https' && !isProxied && !publicAccess.hasCertificate(requestHost.name),
  }
}

/** A proxy may replace the Host header. Anyone can forge the others, so they only choose among the public URLs. */
function publicUrlOf(request: FastifyRequest, urls: readonly string[]): string | undefined {
  if (schemeOf(request) === 'http') return undefined
  const { referer = '', 'x-forwarded-host': forwarded = hostOf(request) } = request.headers
  const named = [referer, `https://${String(forwarded)}`].map((url) => URL.parse(url)?.origin ?? '')
  return named.find((url) => urls.includes(url)) ?? urls.find((url) => new URL(url).hostname === forwarded)
}

/** DNS rebinding needs a name that the attacker controls, so any port and any IP address is safe. */
function checkHost(host: string, { hosts, publicUrls }: GuardDeps): void {
  const nameOf = (one: string) => split(one.toLowerCase().replace('https://', ''), 'https')?.name
  const name = split(host, 'https')?.name ?? ''
  // Some browsers let any site reach loopback through 0.0.0.0.
  if (isIP(name) && name !== '0.0.0.0') return
  if (['localhost', ...hosts, ...publicUrls].some((known) => nameOf(known) === name)) return
  throw new ProblemError(
    'foreign_host',
    `This agent does not serve the host name ${host.slice(0, 260) || '(no host)'}.`,
  )
}

/** Name without brackets and final dot, and the port. */
function split(host: string, scheme: string): { name: string; port: number } | undefined {
  const match = /^(?:\[([0-9a-f:.]+)\]|([a-z0-9._-]+))(?::(\d{1,5}))?$/.exec(host)
  const name = match?.[1] ?? match?.[2]?.replace(/\.$/, '')
  if (!match || !name) return undefined
  return { name, port: match[3] ? Number(match[3]) : scheme === 'https' ? 443 : 80 }
}

function checkOrigin({ headers }: FastifyRequest, own: readonly string[]): void {
  const { origin } = headers
  const site = headers['sec-fetch-site']
  if (origin !== undefined && !own.includes(origin.toLowerCase()))
    throw new ProblemError(
      'foreign_origin',
      `Cross-origin requests from ${origin.slice(0, 260)} are not allowed to make changes.`,
    )
  if (site !== undefined && site !== 'same-origin' && site !== 'none')
    throw new ProblemError('foreign_origin')
  // Browsers send cookies automatically, so unlike a bearer token, a cookie does not prove the user's intent.
  const byCookie = headers.cookie !== undefined && headers.authorization === undefined
  if (byCookie && origin === undefined && site !== 'same-origin')
    throw new ProblemError('foreign_origin', 'A request with a login cookie must have an Origin header.', {
      hint: 'In scripts, send `Authorization: Bearer …` instead of the cookie.',
    })
}

/** Rejects cross-origin reads, including streams and handshakes. */
function checkReader({ headers }: FastifyRequest, own: readonly string[]): void {
  const { origin } = headers
  if (origin !== undefined && !own.includes(origin.toLowerCase()))
    throw new ProblemError(
      'foreign_origin',
      `Cross-origin requests from ${origin.slice(0, 260)} are not allowed.`,
    )
  const site = headers['sec-fetch-site']
  // A navigation, such as a link or a login redirect, does not expose the response to the other site.
  const isLink = headers['sec-fetch-mode'] === 'navigate'
  if (site !== undefined && site !== 'same-origin' && site !== 'none' && !isLink)
    throw new ProblemError('foreign_origin')
}
