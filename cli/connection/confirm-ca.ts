import type { Command } from 'commander'
import { ProblemError } from '../../contract/api/problem.ts'
import { UsageError } from '../failure.ts'
import { readInputFile } from '../input-file.ts'
import { confirm } from '../prompt.ts'
import type { Terminal } from '../terminal.ts'
import { isLoopback } from '../../onboarding/connection/address.ts'
import {
  type CaCertificate,
  fetchPublicCa,
  fetchUnverifiedCa,
  formatFingerprint,
  readCa,
  readFingerprint,
} from '../../onboarding/connection/trust.ts'

export interface TrustOptions {
  ca?: string
  trustFingerprint?: string
}

export const withTrustOptions = (command: Command): Command =>
  command
    .option('--ca <file>', 'Trust the CA certificate in this file')
    .option('--trust-fingerprint <sha256>', 'Trust the CA certificate with this SHA-256 fingerprint')

/** A CA is trusted through a file, a fingerprint, a publicly trusted server or the user's confirmation. */
export async function trustedCa(
  terminal: Terminal,
  origin: string,
  options: TrustOptions & { ssh?: string | undefined },
): Promise<CaCertificate> {
  if (options.ca && options.trustFingerprint)
    throw new UsageError('--ca and --trust-fingerprint cannot be used together.')
  if (options.ca) return readCa(String(await readInputFile(terminal, options.ca)), options.ca)
  const wanted = options.trustFingerprint && readFingerprint(options.trustFingerprint)
  const shown =
    (await fetchPublicCa(origin, options.ssh)) ??
    (await fetchUnverifiedCa(origin, options.ssh).catch((error: unknown) => {
      if (error instanceof UsageError || error instanceof ProblemError) throw error
      const { cause } = error as Error
      const why = options.ssh && cause instanceof Error ? ` (${cause.message})` : ''
      throw new ProblemError('no_leader', `Cannot connect to an agent at ${origin}${why}.`, {
        hint: otherScheme(origin, error) ?? 'Check the address, and that the agent is running.',
        cause: error,
      })
    }))
  if (wanted !== undefined) {
    if (wanted === shown.sha256) return shown
    throw new ProblemError(
      'bad_credentials',
      `Fingerprint mismatch: the agent's CA certificate has the fingerprint ${formatFingerprint(shown.sha256)}.`,
      { hint: 'The connection may be intercepted. Ask your admin for the correct fingerprint.' },
    )
  }
  if (shown.public_origin) return shown
  // A loopback connection cannot be intercepted from the network.
  if (origin.startsWith('http:') && isLoopback(new URL(origin).hostname)) return shown
  terminal.err(`SHA-256 fingerprint of the cluster's CA certificate:\n  ${formatFingerprint(shown.sha256)}\n`)
  if (!terminal.interactive)
    throw new UsageError(
      'Cannot confirm the fingerprint without a terminal.',
      'Use --trust-fingerprint or --ca. The agent prints the fingerprint at startup.',
    )
  if (await confirm(terminal, 'Check this fingerprint with your admin. Trust this cluster?')) return shown
  throw new UsageError('The cluster was not trusted. No credentials were sent.')
}

/** Returns a hint if the error suggests HTTP on an HTTPS port, or the reverse. */
function otherScheme(origin: string, error: unknown): string | undefined {
  const { host, protocol } = new URL(origin)
  const { code, message = '' } = ((error as Error).cause ?? error) as NodeJS.ErrnoException
  if (
    protocol === 'https:' &&
    (code === 'ERR_SSL_WRONG_VERSION_NUMBER' ||
      code === 'ERR_SSL_PACKET_LENGTH_TOO_LONG' ||
      /wrong version number/i.test(message))
  )
    return `That port serves plain HTTP. Try http://${host}.`
  if (
    protocol === 'http:' &&
    (code === 'ECONNRESET' || code === 'UND_ERR_SOCKET' || code?.startsWith('HPE_'))
  )
    return `That port may serve only HTTPS. Try https://${host}.`
  return undefined
}
