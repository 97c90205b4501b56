// Connections to servers whose address a user chose.
import { lookup, promises as dns } from 'node:dns'
import http from 'node:http'
import https from 'node:https'
import { isIP, type LookupFunction, Socket } from 'node:net'
import { getCACertificates } from 'node:tls'
import { ProblemError } from '../../contract/api/problem.ts'
import { isOfHost } from '../../contract/cluster/hosts.ts'
import { isLocalHost } from '../../contract/data/url.ts'

const connectMs = 10_000
const stallMs = 60_000

const coded = (code: string) => Object.assign(new Error(code), { code })

/** Checks the addresses that the socket will use, so a name cannot change its address after the check. */
const lookupRemote: LookupFunction = (host, options, done) => {
  lookup(host, { ...options, all: true }, (error, found) => {
    if (error) return done(error, '')
    const allowed = found.filter(({ address }) => !isLocalHost(address))
    const [first] = allowed
    if (!first) done(coded('LOCAL_ADDRESS'), '')
    else if (options.all) done(null, allowed)
    else done(null, first.address, first.family)
  })
}

/**
 * Throws ProblemError `source_failed` if HOST or HOST:PORT resolves to a link-local address. Use it before a program
 * that opens its own connections, such as git or Docker.
 */
export async function refuseLinkLocal(host: string | undefined): Promise<void> {
  const name = host && URL.parse(`http://${host}`)?.hostname.replace(/^\[|\]$/g, '')
  if (!name) return
  // The program reports an unknown name itself, or resolves it through its proxy.
  const found = await dns.lookup(name, { all: true }).catch(() => [])
  // Multicast DNS adds a fe80:: address to the usual ones of every server.
  const routable = found.filter(({ address }) => !address.startsWith('fe80:'))
  const bad = (routable.length ? routable : found).find(({ address, family }) =>
    isOfHost(family === 6 ? `[${address}]` : address),
  )
  if (bad)
    throw new ProblemError(
      'source_failed',
      `Cannot connect to ${name}: it leads to the link-local address ${bad.address}.`,
      {
        hint: "Use the server's address in the network.",
      },
    )
}

/**
 * Creates an HTTP or HTTPS agent for the protocol of `url`. It refuses loopback and link-local addresses, and gives up
 * after 10 seconds without a connection or 60 seconds without traffic. It trusts `ca` (PEM) besides the usual CAs.
 */
export function guardedAgent(url: string | URL, ca?: string): http.Agent {
  const options = { keepAlive: true, lookup: lookupRemote }
  const agent =
    new URL(url).protocol === 'https:'
      ? new https.Agent({ ...options, ...(ca && { ca: [...getCACertificates(), ca] }) })
      : new http.Agent(options)
  const connect = agent.createConnection.bind(agent)
  const reuse = agent.reuseSocket.bind(agent)
  agent.createConnection = (target, done) => {
    // Azure's library leaves the brackets on an IPv6 address.
    const host = (target.host ?? '').replace(/^\[|\]$/g, '')
    // Node does not look up an address.
    if (isIP(host) && isLocalHost(host)) {
      process.nextTick(() => done?.(coded('LOCAL_ADDRESS'), new Socket()))
      return undefined
    }
    const socket = connect({ ...target, host }) as Socket
    socket.setTimeout(connectMs).once('connect', () => socket.setTimeout(stallMs))
    return socket.on('timeout', () => socket.destroy(coded('ETIMEDOUT')))
  }
  // Node changes the timeout of a socket while it is idle.
  agent.keepSocketAlive = (socket) => Boolean((socket as Socket).setTimeout(4000).unref())
  agent.reuseSocket = (socket, request) => reuse((socket as Socket).setTimeout(stallMs), request)
  return agent
}

/**
 * Explains a failed connection or transfer as a `source_failed` problem. A ProblemError is returned as it is. Only the
 * error's code and the host of `url` are used, because messages and URLs can contain credentials.
 *
 * @param storage The ID of the storage that `url` belongs to, if any.
 */
export function networkProblem(error: unknown, url: string | URL, storage?: string): ProblemError {
  if (error instanceof ProblemError) return error
  const { host } = new URL(url)
  const code = errorCode(error)
  const checkUrl = storage
    ? `Check the URL with \`submarine storage get ${storage}\`, and that the nodes can reach the server.`
    : 'Check the URL, and that the nodes can reach the server.'
  const trust = storage
    ? `Add the certificate of its CA with \`submarine storage set ${storage} --ca FILE\`.`
    : 'Use a server whose certificate the nodes trust.'
  // prettier-ignore
  const causes: [RegExp, string, string][] = [
    [/^LOCAL_ADDRESS$/, 'it leads to a loopback or link-local address', "Use the server's address in the network."],
    [/^(ENOTFOUND|EAI_)/, 'the host name is unknown', checkUrl],
    [/^ECONNREFUSED$/, 'the connection was refused', checkUrl],
    [/^E(HOST|NET)UNREACH$/, 'the host is unreachable', checkUrl],
    [/^ETIMEDOUT$/, 'the server is not responding', checkUrl],
    [/^(ECONNRESET|EPIPE|ERR_STREAM_PREMATURE_CLOSE)$/, 'the server closed the connection', `Try again. ${checkUrl}`],
    [/ALTNAME/, 'its certificate is for another host name', 'Use a host name that is in the certificate.'],
    [/^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/, 'its certificate is expired or not yet valid', "Renew the server's certificate."],
    [/CERT|UNABLE_TO_VERIFY/, 'its certificate is not trusted', trust],
    [/^(EPROTO|ERR_SSL_|HPE_)/, 'the server uses another protocol', 'Check the port, and whether the URL needs http:// or https://.'],
  ]
  const [, cause = 'the response was not understood', hint = checkUrl] =
    causes.find(([pattern]) => pattern.test(code)) ?? []
  const subject = storage ? `storage ${storage} at ${host}` : host
  const suffix = code && code !== 'LOCAL_ADDRESS' ? ` (${code})` : ''
  return new ProblemError('source_failed', `Request to ${subject} failed: ${cause}${suffix}.`, { hint })
}

/** Returns the innermost system error code, such as ECONNREFUSED, or an empty string. */
export function errorCode(error: unknown): string {
  if (typeof error !== 'object' || !error) return ''
  const { code, cause } = error as { code?: unknown; cause?: unknown }
  return errorCode(cause) || (typeof code === 'string' && /^[A-Z_\d]{1,60}$/.test(code) ? code : '')
}
