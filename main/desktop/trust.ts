import { X509Certificate } from 'node:crypto'
import { Agent, request } from 'undici'
import { ProblemError } from '../../contract/api/problem.ts'

export interface Authority {
  pem: string
  fingerprint: string
}

/**
 * The CA as an agent shows it before anything is trusted: nothing secret is sent on this connection, and the answer
 * counts only once a person has confirmed its fingerprint.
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
    const [message, hint] = whyNot(new URL(origin), cause as NodeJS.ErrnoException)
    throw new ProblemError('node_unreachable', message, { hint, cause })
  } finally {
    await dispatcher.destroy()
  }
}

/** What a person can do about it: each of these is mended elsewhere. */
function whyNot({ hostname, port, host }: URL, { code = '', name }: NodeJS.ErrnoException): [string, string] {
  if (['ENOTFOUND', 'EAI_AGAIN'].includes(code))
    return [
      `this computer knows no host ${hostname}`,
      'Check how it is written, or give its IP address, such as 10.0.0.5.',
    ]
  if (code === 'ECONNREFUSED')
    return [
      `${hostname} is there, but no agent answers at port ${port}`,
      'On that host, `systemctl status submarine` tells whether the agent runs. If it has another port, write HOST:PORT.',
    ]
  if (name === 'TimeoutError' || /TIMEOUT|TIMEDOUT|UNREACH/.test(code))
    return [
      `${hostname} does not answer`,
      `Check that it is switched on and in reach of this computer, and that no firewall closes port ${port}.`,
    ]
  return [
    `what answers at ${host} is no agent of a cluster`,
    'Check address and port; agents have port 7460 unless they were told otherwise.',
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
export function pinnedAgent(ca: string | undefined): Agent {
  return new Agent({
    connect: { timeout: 3000, ...(ca ? { ca: [ca], checkServerIdentity: () => undefined } : {}) },
    // Streams carry a comment now and then; one silent for longer has a dead peer.
    bodyTimeout: 45_000,
  })
}
