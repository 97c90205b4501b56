// Each user's sessions, and each shared session, have a browser origin of their own: a subdomain or a port.
import type { IncomingMessage } from 'node:http'
import { portRanges } from '../../../contract/cluster/ports.ts'
import { limits } from '../../../contract/index.ts'
import { environmentSettingsOf } from '../../state/images/kernels.ts'
import type { State } from '../../state/state.ts'

/** Plain HTTP is served only on loopback, for the demo. */
export const portOf = (origin: number, isEncrypted: boolean): number =>
  portRanges.sessions.first + origin + (isEncrypted ? 0 : limits.sessionOrigins)

/** Returns the origin's URL for a browser that reaches this agent's API at `apiOrigin`. */
export const originUrl = (state: State, origin: number, apiOrigin: string): string =>
  environmentSettingsOf(state).session_url?.replace('*', `s${origin}`) ??
  apiOrigin.replace(/\d{1,5}$/, String(portOf(origin, apiOrigin.startsWith('https:'))))

export interface Origin {
  readonly number: number
  /** As a browser sends it in the Origin header. */
  readonly url: string
}

export interface Via {
  readonly isSessionPort: boolean
  /** The origin to which `submarine port-forward` opened the connection. */
  readonly forwarded: number | undefined
}

/** Returns the origin that a Host header names, if sessions have subdomains. */
export function subdomainOf(state: State, host: string): Origin | undefined {
  const { session_url } = environmentSettingsOf(state)
  if (!session_url) return undefined
  const number = Number(/^s(\d{1,4})\./.exec(host)?.[1])
  const url = number >= 0 ? URL.parse(session_url.replace('*', `s${number}`)) : null
  return url?.hostname === host.replace(/:\d+$/, '') ? { number, url: url.origin } : undefined
}

/** Returns the origin that a request is for, or undefined if it is not for sessions. */
export function originOf(
  state: State,
  { headers: { host = '' }, socket }: IncomingMessage,
  { isSessionPort, forwarded }: Via,
): Origin | undefined {
  if (forwarded !== undefined) return { number: forwarded, url: `http://${host}` }
  if (environmentSettingsOf(state).session_url) return subdomainOf(state, host)
  const isEncrypted = 'encrypted' in socket
  const number = (socket.localPort ?? 0) - portOf(0, isEncrypted)
  return isSessionPort ? { number, url: `http${isEncrypted ? 's' : ''}://${host}` } : undefined
}

/**
 * Whether a request comes from the origin's own pages or from the address bar. SameSite cookies do not prove that, because
 * all ports and subdomains are one site. A browser sends Origin with every WebSocket, and Sec-Fetch-Site with all else.
 */
export function isOwnRequest({ headers }: IncomingMessage, { url }: Origin): boolean {
  const site = headers['sec-fetch-site']
  if (site === undefined) return headers.origin === url
  return (site === 'same-origin' || site === 'none') && (headers.origin ?? url) === url
}
