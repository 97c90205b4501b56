import { X509Certificate } from 'node:crypto'
import { Agent, fetch } from 'undici'
import { connectThrough } from '../ssh/tunnel.ts'
import { systemCas } from './pool.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { UsageError } from '../../cli/failure.ts'

/** A CA certificate as PEM with its SHA-256 in lower-case hex. */
export interface CaCertificate {
  pem: string
  sha256: string
  /** The address that the certificate came from, if the system's CAs verified it. */
  public_origin?: string | undefined
}

/** Fetches the cluster's CA certificate from a server that the system's CAs verify. Returns undefined for any other. */
export async function fetchPublicCa(origin: string, ssh?: string): Promise<CaCertificate | undefined> {
  if (!origin.startsWith('https:')) return undefined
  const found = await fetchCa(origin, ssh, { ca: systemCas() }).catch(() => undefined)
  return found && { ...found, public_origin: origin }
}

export function readCa(pem: string, source: string): CaCertificate {
  let certificate: X509Certificate
  try {
    certificate = new X509Certificate(pem)
  } catch {
    throw new UsageError(
      `${source} does not contain a certificate.`,
      "Provide the cluster's CA certificate in PEM format.",
    )
  }
  const sha256 = certificate.fingerprint256.replaceAll(':', '').toLowerCase()
  return { pem: certificate.toString(), sha256 }
}

/**
 * Fetches an agent's CA certificate over an unverified connection, without sending credentials. The caller must
 * confirm its fingerprint before trusting it.
 */
export const fetchUnverifiedCa = (origin: string, ssh?: string) =>
  fetchCa(origin, ssh, { rejectUnauthorized: false })

async function fetchCa(origin: string, ssh: string | undefined, tls: object): Promise<CaCertificate> {
  const dispatcher = new Agent({ connect: connectThrough(ssh, { ...tls, timeout: 5000 }) })
  try {
    const response = await fetch(`${origin}/api/v2/ca.pem`, {
      dispatcher,
      redirect: 'error',
      signal: AbortSignal.timeout(10_000),
    })
    if (response.status === 421) throw new ProblemError('foreign_host')
    if (!response.ok) throw new Error(`HTTP ${response.status}`)
    return readCa((await response.text()).slice(0, 64 * 1024), `${origin}/api/v2/ca.pem`)
  } finally {
    await dispatcher.destroy()
  }
}

/** Parses a fingerprint such as `SHA256:AB:CD…` or `abcd…` into lower-case hex. Throws UsageError. */
export function readFingerprint(text: string): string {
  const hex = text
    .trim()
    .replace(/^sha-?256[:=]?/i, '')
    .replaceAll(/[:\s]/g, '')
    .toLowerCase()
  if (/^[0-9a-f]{64}$/.test(hex)) return hex
  throw new UsageError(
    'Invalid SHA-256 fingerprint.',
    'A fingerprint has 64 hex digits. The agent prints it at startup.',
  )
}

export const formatFingerprint = (sha256: string): string =>
  sha256.toUpperCase().match(/../g)?.join(':') ?? sha256

/** Whether the server at `url` has a certificate that the system's CAs verify. */
export async function isPubliclyTrusted(url: string): Promise<boolean> {
  const dispatcher = new Agent({ connect: { ca: systemCas() } })
  const init = { method: 'HEAD', dispatcher, signal: AbortSignal.timeout(3000) }
  const response = await fetch(url, { ...init, redirect: 'manual' }).catch(() => undefined)
  await dispatcher.destroy()
  return !!response
}
