import type { X509Certificate } from 'node:crypto'
import { connect, createSecureContext, type TLSSocket } from 'node:tls'
import type { Logger } from 'pino'
import { tlsEndpoint } from '../net/host-port.ts'
import { certificatesIn, type Credentials, issuerOf, memberOf } from '../pki/crypto/ca.ts'
import { memoize } from '../state/core/memoize.ts'

export type Log = Pick<Logger, 'debug' | 'info' | 'warn' | 'error'>

/** The ALPN names of the protocols between agents, which share a port with the API. */
export const alpn = {
  raft: 'submarine-raft/1',
  snapshot: 'submarine-snapshot/1',
  peer: 'submarine-peer/1',
  /** Carries one connection to a task's port. */
  tunnel: 'submarine-tunnel/1',
  /** Accepts expired certificates, and serves only renewals. */
  renew: 'submarine-renew/1',
} as const
export type WireProtocol = (typeof alpn)[keyof typeof alpn]

/** This agent's identity on peer connections. */
export interface Self {
  readonly cluster: string
  readonly member: number
  /** Called for each connection, so that a renewed certificate takes effect at once. */
  readonly credentials: () => Credentials
  /** Returns the HOST:PORT that this agent currently advertises. */
  readonly advertised: () => string
  /** This agent's outgoing connections. */
  readonly dialled?: Set<TLSSocket>
  /** Called when a peer's certificate comes from a newer, cross-signed CA that this agent does not have yet. */
  readonly metNewer?: () => void
}

/** The peer's authenticated member ID, or the reason why it was rejected. */
export type Proof = { readonly member: number } | { readonly refused: string }

/** Caches peer certificates, because Node returns one only once on a client socket. */
const shown = new WeakMap<TLSSocket, X509Certificate>()

export function proofOf(socket: TLSSocket, cluster: string): Proof {
  const cert = socket.getPeerX509Certificate()
  if (!cert) return { refused: 'the peer presented no certificate' }
  // The type says Error, but the value is the error code.
  const why = String(socket.authorizationError)
  if (!socket.authorized)
    return { refused: `the peer’s certificate is not signed by this cluster’s CA (${why})` }
  // A resumed TLS session is not verified again, so check the expiry here.
  if (cert.validToDate.getTime() <= Date.now()) return { refused: 'the peer’s certificate has expired' }
  const named = memberOf(cert)
  if (!named) return { refused: 'the peer’s certificate has no member ID' }
  if (named.cluster !== cluster) return { refused: `the peer belongs to another cluster (${named.cluster})` }
  shown.set(socket, cert)
  return { member: named.member }
}

/** Closes the sockets whose certificates are not signed by a currently trusted CA. */
export function dropDistrusted(sockets: Iterable<TLSSocket>, { ca }: Credentials): void {
  const trusted = certificatesIn(ca)
  for (const socket of sockets) {
    const cert = shown.get(socket)
    if (cert && issuerOf(cert, trusted) === undefined) socket.destroy()
  }
}

export interface Target {
  readonly member: number
  readonly protocol: WireProtocol
  readonly timeoutMs: number
  readonly signal?: AbortSignal
}

/** Connects to the first address at which the target member responds. Throws with the error for each address. */
export async function dial(self: Self, addresses: readonly string[], target: Target): Promise<TLSSocket> {
  const reasons: string[] = []
  for (const address of addresses) {
    target.signal?.throwIfAborted()
    try {
      return await dialOne(self, address, target)
    } catch (error) {
      reasons.push(`${address}: ${error instanceof Error ? error.message : String(error)}`)
    }
  }
  throw new Error(reasons.join('; ') || 'no known address')
}

/** Cached, because parsing keys and certificates is the most expensive part of connecting. */
const contextOf = memoize((credentials: Credentials) =>
  createSecureContext({ ...credentials, minVersion: 'TLSv1.3' }),
)

async function dialOne(self: Self, address: string, target: Target): Promise<TLSSocket> {
  const socket = connect({
    ...tlsEndpoint(address),
    secureContext: contextOf(self.credentials()),
    ALPNProtocols: [target.protocol],
    // Members are known by their certificate, below, and never by an address.
    checkServerIdentity: () => undefined,
  })
  socket.setNoDelay(true).setKeepAlive(true, 5_000)
  // Until the caller takes over the socket, a reset must not crash the agent.
  socket.on('error', () => undefined)
  try {
    await secured(socket, target)
    const proof = proofOf(socket, self.cluster)
    if ('refused' in proof) throw new Error(`peer rejected: ${proof.refused}`)
    if (proof.member !== target.member)
      throw new Error(`peer rejected: expected member ${target.member}, but reached member ${proof.member}`)
    if (socket.alpnProtocol !== target.protocol)
      throw new Error(`the peer does not support ${target.protocol}`)
    keep(self, socket)
    return socket
  } catch (error) {
    socket.destroy()
    throw error
  }
}

function keep({ dialled, metNewer, credentials }: Self, socket: TLSSocket): void {
  dialled?.add(socket)
  socket.once('close', () => dialled?.delete(socket))
  const cert = shown.get(socket)
  if (metNewer && cert && issuerOf(cert, certificatesIn(credentials().ca)) === undefined) metNewer()
}

function secured(socket: TLSSocket, { timeoutMs, signal }: Target): Promise<void> {
  return new Promise((resolve, reject) => {
    const failed = (error: Error) => {
      settle()
      reject(error)
    }
    const aborted = () => failed(new Error('aborted', { cause: signal?.reason }))
    const closed = () => failed(new Error('connection closed during the handshake'))
    const ready = () => {
      settle()
      resolve()
    }
    const timer = setTimeout(() => failed(new Error(`no response within ${timeoutMs} ms`)), timeoutMs)
    const settle = () => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', aborted)
      socket.off('secureConnect', ready).off('error', failed).off('close', closed)
    }
    signal?.addEventListener('abort', aborted)
    socket.once('secureConnect', ready).once('error', failed).once('close', closed)
  })
}
