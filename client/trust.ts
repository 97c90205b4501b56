import { X509Certificate } from 'node:crypto'
import type { Client } from '../contract/api/client.ts'
import { ProblemError } from '../contract/api/problem.ts'
import { defaultPort } from './address.ts'
import { ConnectionPool, reasonOf, systemCas } from './pool.ts'

/** A CA certificate as PEM with its SHA-256 in lower-case hex. */
export interface CaCertificate {
  pem: string
  sha256: string
  /** The address that the certificate came from, if the system's CAs verified it. */
  public_origin?: string | undefined
}

/** Parses a PEM certificate. Throws ProblemError `invalid_request`, with `source` in its message. */
export function readCa(pem: string, source: string): CaCertificate {
  let certificate: X509Certificate
  try {
    certificate = new X509Certificate(pem)
  } catch {
    throw new ProblemError('invalid_request', `${source} does not contain a certificate.`, {
      hint: "Provide the cluster's CA certificate in PEM format.",
    })
  }
  const sha256 = certificate.fingerprint256.replaceAll(':', '').toLowerCase()
  return { pem: certificate.toString(), sha256 }
}

/**
 * Fetches the cluster's CA certificate without sending credentials. Unless the result has a `public_origin`, the user must
 * confirm its fingerprint. Throws as `fetchCa` does.
 */
export const discoverCa = (origin: string, ssh?: string): Promise<CaCertificate> =>
  origin.startsWith('https:')
    ? fetchCa(origin, true, ssh).catch(() => fetchCa(origin, false, ssh))
    : fetchCa(origin, false, ssh)

/**
 * Fetches the cluster's CA certificate. With `isPublic`, the system's CAs must verify the server. Otherwise nothing is
 * verified. Throws ProblemError `node_unreachable` or `foreign_host`.
 */
export async function fetchCa(origin: string, isPublic: boolean, ssh?: string): Promise<CaCertificate> {
  const pool = new ConnectionPool(() => (isPublic ? { ca: systemCas() } : { rejectUnauthorized: false }), ssh)
  try {
    const response = await pool.fetch(`${origin}/api/v2/ca.pem`, { signal: AbortSignal.timeout(10_000) })
    if (response.status === 421) throw new ProblemError('foreign_host')
    if (!response.ok) throw new Error(`HTTP ${response.status}`)
    const ca = readCa((await response.text()).slice(0, 64 * 1024), origin)
    return isPublic ? { ...ca, public_origin: origin } : ca
  } catch (cause) {
    if (cause instanceof ProblemError && cause.code === 'foreign_host') throw cause
    const [message, hint] = ssh
      ? [
          `Cannot connect to an agent at ${origin} (${reasonOf(cause)}).`,
          'Check the address, and that the agent is running.',
        ]
      : explainFailure(origin, cause as NodeJS.ErrnoException)
    throw new ProblemError('node_unreachable', message, { hint, cause })
  } finally {
    pool.close()
  }
}

/** Returns the message and hint for a failed connection. */
function explainFailure(origin: string, { code = '', name }: NodeJS.ErrnoException): [string, string] {
  const { hostname, host, protocol } = new URL(origin)
  const port = origin.split(':').at(-1)
  if (['ENOTFOUND', 'EAI_AGAIN'].includes(code))
    return [`Host ${hostname} not found.`, 'Check the spelling, or use the IP address, such as 10.0.0.5.']
  if (code === 'ECONNREFUSED')
    return [
      `Connection refused: no agent is listening on ${hostname} port ${port}.`,
      'Run `systemctl status submarine` on that host to check the agent. If it uses another port, enter HOST:PORT.',
    ]
  if (name === 'TimeoutError' || /TIMEDOUT|UNREACH/.test(code))
    return [
      `${hostname} is not responding.`,
      `Check that the host is running and reachable from this computer, and that no firewall blocks port ${port}.`,
    ]
  const failed = `Cannot connect to an agent at ${origin}.`
  if (/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/.test(code))
    return [failed, `That port serves plain HTTP. Try http://${host}.`]
  if (protocol === 'http:' && /^(?:ECONNRESET|HPE_)/.test(code))
    return [failed, `That port may serve only HTTPS. Try https://${host}.`]
  return [
    `The server at ${host} is not a Submarine agent.`,
    `Check the address and port. The default port is ${defaultPort}.`,
  ]
}

/**
 * Returns the CA that replaced `saved` in a rotation, if any. `sha256` is the fingerprint that an agent reported, and
 * `client` must be verified by the saved CA.
 */
export async function fetchRotatedCa(
  client: Client,
  saved: CaCertificate,
  sha256: string,
): Promise<CaCertificate | undefined> {
  if (saved.sha256 === sha256) return undefined
  const current = readCa(await (await client.raw('ca.get', {})).text(), 'ca.pem')
  // An agent that lags behind may still report an older CA.
  const isNewer =
    new X509Certificate(current.pem).validFromDate > new X509Certificate(saved.pem).validFromDate
  return current.sha256 === sha256 && isNewer ? current : undefined
}

/** Parses a fingerprint such as `SHA256:AB:CD…` or `abcd…` into lower-case hex. Throws ProblemError. */
export function readFingerprint(text: string): string {
  const hex = text
    .trim()
    .replace(/^sha-?256[:=]?/i, '')
    .replaceAll(/[:\s]/g, '')
    .toLowerCase()
  if (/^[0-9a-f]{64}$/.test(hex)) return hex
  throw new ProblemError('invalid_request', 'Invalid SHA-256 fingerprint.', {
    hint: 'A fingerprint has 64 hex digits. The agent prints it at startup.',
  })
}

export const formatFingerprint = (sha256: string): string =>
  sha256.toUpperCase().match(/../g)?.join(':') ?? sha256
