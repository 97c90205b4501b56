// How the CLI and the desktop app verify a cluster's servers.
import { getCACertificates } from 'node:tls'
import { Agent, Pool } from 'undici'
import { connectThrough } from '../ssh/tunnel.ts'

export const systemCas = () => [...getCACertificates('default'), ...getCACertificates('system')]

/**
 * Returns how to verify the server at `url`. With the cluster's CA, host names are not checked: it signs only this
 * cluster's agents, and addresses change. Asking for `localhost` keeps an agent from presenting the site's certificate.
 */
export function tlsOptions(url: string, ca: string | undefined, publicOrigin: string | undefined) {
  if (publicOrigin && new URL(url).origin === new URL(publicOrigin).origin) return { ca: systemCas() }
  return ca ? { ca: [ca], servername: 'localhost', checkServerIdentity: () => undefined } : {}
}

/** Returns a dispatcher that verifies servers as `tlsOptions` says. */
export function pinnedAgent(ca: string | undefined, ssh?: string, publicOrigin?: string): Agent {
  return new Agent({
    factory(origin, options) {
      const tls = tlsOptions(String(origin), ca, publicOrigin)
      const connect = connectThrough(ssh, { timeout: 3000, ...tls })
      return new Pool(origin, { ...options, connect })
    },
    headersTimeout: 120_000,
    // Streams carry periodic keep-alive comments, so a stream that is idle for this long is dead.
    bodyTimeout: 45_000,
  })
}
