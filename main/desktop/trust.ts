import { X509Certificate } from 'node:crypto'
import { Agent, request } from 'undici'
import { ProblemError } from '../../contract/api/problem.ts'
import { connectThrough } from '../../onboarding/ssh/tunnel.ts'

export interface Authority {
  pem: string
  fingerprint: string
}

/**
 * Fetches an agent's CA certificate without verification. No secret is sent, and the result must not be trusted until the
 * user has confirmed its fingerprint. Throws ProblemError `node_unreachable`.
 */
export async function fetchUnverifiedAuthority(origin: string): Promise<Authority> {
  const dispatcher = new Agent({ connect: { rejectUnauthorized: false, timeout: 5000 } })
  try {
    const signal = AbortSignal.timeout(10_000)
    const { statusCode, body } = await request(`${origin}/api/v2/ca.pem`, { dispatcher, signal })
    const text = (await body.text()).slice(0, 64 * 1024)
    if (statusCode !== 200) throw new Error(`HTTP ${statusCode}`)
    return readAuthority(text)
  } catch (cause) {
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

export function readAuthority(text: string): Authority {
  const certificate = new X509Certificate(text)
  const fingerprint = certificate.fingerprint256.replaceAll(':', '').toLowerCase()
  return { pem: certificate.toString(), fingerprint }
}

/**
 * Trusts certificates of this CA and of nothing else. Names are not compared: the CA signs agents of this one
 * cluster only, any of which may answer any request, and hosts change their addresses.
 */
export function pinnedAgent(ca: string | undefined, ssh?: string): Agent {
  return new Agent({
    connect: connectThrough(ssh, {
      timeout: 3000,
      // Under a public name, the agent would present the site's certificate.
      servername: 'localhost',
      ...(ca ? { ca: [ca], checkServerIdentity: () => undefined } : {}),
    }),
    // Streams send keep-alive comments, so a longer pause means that the peer is dead.
    bodyTimeout: 45_000,
  })
}
