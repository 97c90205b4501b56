import { X509Certificate } from 'node:crypto'
import { Agent, request } from 'undici'
import { ProblemError } from '../../contract/api/problem.ts'
import { systemCas } from '../../onboarding/connection/pool.ts'

interface CaCertificate {
  pem: string
  fingerprint: string
}

/**
 * Fetches the cluster's CA certificate. With `isPublic`, the system's CAs must verify the server. Otherwise nothing is
 * verified, and the user must confirm the fingerprint. Throws ProblemError `node_unreachable`.
 */
export async function fetchCa(origin: string, isPublic: boolean): Promise<CaCertificate> {
  const tls = isPublic ? { ca: systemCas() } : { rejectUnauthorized: false }
  const dispatcher = new Agent({ connect: { ...tls, timeout: 5000 } })
  try {
    const signal = AbortSignal.timeout(10_000)
    const { statusCode, body } = await request(`${origin}/api/v2/ca.pem`, { dispatcher, signal })
    const text = (await body.text()).slice(0, 64 * 1024)
    if (statusCode === 421) throw new ProblemError('foreign_host')
    if (statusCode !== 200) throw new Error(`HTTP ${statusCode}`)
    return readCa(text)
  } catch (cause) {
    if (cause instanceof ProblemError) throw cause
    const [message, hint] = explainFailure(new URL(origin), cause as NodeJS.ErrnoException)
    throw new ProblemError('node_unreachable', message, { hint, cause })
  } finally {
    await dispatcher.destroy()
  }
}

/** Returns the message and hint for a failed connection. */
function explainFailure(
  { hostname, port, host }: URL,
  { code = '', name }: NodeJS.ErrnoException,
): [string, string] {
  if (['ENOTFOUND', 'EAI_AGAIN'].includes(code))
    return [`Host ${hostname} not found.`, 'Check the spelling, or use the IP address, such as 10.0.0.5.']
  if (code === 'ECONNREFUSED')
    return [
      `Connection refused: no agent is listening on ${hostname} port ${port}.`,
      'Run `systemctl status submarine` on that host to check the agent. If it uses another port, enter HOST:PORT.',
    ]
  if (name === 'TimeoutError' || /TIMEOUT|TIMEDOUT|UNREACH/.test(code))
    return [
      `${hostname} is not responding.`,
      `Check that the host is running and reachable from this computer, and that no firewall blocks port ${port}.`,
    ]
  return [
    `The server at ${host} is not a Submarine agent.`,
    'Check the address and port. The default port is 7460.',
  ]
}

export function readCa(text: string): CaCertificate {
  const certificate = new X509Certificate(text)
  const fingerprint = certificate.fingerprint256.replaceAll(':', '').toLowerCase()
  return { pem: certificate.toString(), fingerprint }
}
