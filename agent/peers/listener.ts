import { once } from 'node:events'
import type { Server } from 'node:http'
import type { Http2Server } from 'node:http2'
import type { AddressInfo, Server as TcpServer, Socket } from 'node:net'
import { createServer, type Server as TlsServer, type TlsOptions, type TLSSocket } from 'node:tls'
import { ExpectedConnections } from '../net/expected-connections.ts'
import { bundle, certificatesIn, type Credentials } from '../pki/crypto/ca.ts'
import { alpn, dropDistrusted, type Log, proofOf, type WireProtocol } from './tls.ts'
import { markAuthenticated, pacedTls } from '../net/paced-connection.ts'

type ProvenProtocol = Exclude<WireProtocol, typeof alpn.renew>

/** Accepts a socket from an authenticated member of this cluster. */
export type Accept = (socket: TLSSocket, member: number) => void

export interface ListenerOptions {
  readonly credentials: Credentials
  readonly cluster: string
  /** The HTTP servers, which do not listen themselves. */
  readonly http1: Server
  readonly http2: Http2Server
  readonly wire: Readonly<Partial<Record<ProvenProtocol, Accept>>>
  /** Accepts a certificate renewal. The caller has proven only that it holds the certificate's key. */
  readonly renew?: (socket: TLSSocket) => void
  /**
   * Whether the member still belongs to the cluster. Removed members get an error on the peer protocol, and are dropped
   * on the others.
   */
  readonly admits?: (member: number) => boolean
  readonly selectCertificate?: TlsOptions['SNICallback']
  readonly log: Log
  readonly handshakeTimeoutMs?: number
  /** Tunnels do not count. They have their own limit, so that they cannot crowd out Raft or blobs. */
  readonly maxSocketsPerMember?: number
}

/**
 * The agent's main port. ALPN separates HTTP/1.1 and HTTP/2 clients, which need no certificate, from the agents' own
 * protocols. On those, an unauthenticated socket is dropped before any data is read.
 */
export class Listener {
  /** Large files arrive on connections of their own, which this thread never reads. */
  readonly expected = new ExpectedConnections()
  readonly #tcp: TcpServer
  readonly #options: ListenerOptions
  readonly #server: TlsServer
  readonly #sockets = new Set<Socket>()
  readonly #members = new Map<number, Set<TLSSocket>>()
  readonly #refusals = new Map<string, string>()

  constructor(options: ListenerOptions) {
    this.#options = options
    this.#server = createServer(
      {
        ...secureContext(options.credentials),
        SNICallback: options.selectCertificate,
        requestCert: true,
        rejectUnauthorized: false,
        ALPNProtocols: [...Object.values(alpn), 'h2', 'http/1.1'],
        handshakeTimeout: options.handshakeTimeoutMs ?? 10_000,
      },
      (socket) => this.#dispatch(socket),
    )
    const accept = pacedTls(this.#server)
    this.#tcp = this.expected.createServer((socket) => {
      this.#sockets.add(socket)
      socket.once('close', () => this.#sockets.delete(socket))
      accept(socket)
    })
    this.#server.on('tlsClientError', (error, socket) => {
      // Node reports a handshake timeout, but does not close the socket.
      socket.destroy()
      options.log.debug({ error: error.message, remote: socket.remoteAddress }, 'TLS handshake failed')
    })
  }

  /** Starts listening and resolves to the port. */
  async listen(host: string, port: number): Promise<number> {
    this.#tcp.listen(port, host)
    await once(this.#tcp, 'listening')
    // Node enforces its limits for slow headers from this event on; the HTTP server itself never listens.
    this.#options.http1.emit('listening')
    this.#tcp.on('error', (error: Error) =>
      this.#options.log.error({ error: error.message }, 'listener failed'),
    )
    return (this.#tcp.address() as AddressInfo).port
  }

  /** Uses a renewed certificate for new connections. Existing connections stay open. */
  reload(credentials: Credentials): void {
    this.#server.setSecureContext(secureContext(credentials))
  }

  /** Closes member connections that rely on a CA that is no longer trusted. */
  distrust(credentials: Credentials): void {
    for (const open of this.#members.values()) dropDistrusted(open, credentials)
  }

  /** Closes the connections of a removed member, including those still in the hello exchange. */
  forget(member: number): void {
    for (const socket of this.#members.get(member) ?? []) socket.destroy()
    this.#members.delete(member)
  }

  /** Returns the number of open connections from a member. */
  open(member: number): number {
    return this.#members.get(member)?.size ?? 0
  }

  /** Stops listening and drops every connection. The caller still owns the HTTP servers. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#tcp.close(() => resolve()))
    for (const socket of this.#sockets) socket.destroy()
    await closed
  }

  #dispatch(socket: TLSSocket): void {
    // Until a handler takes over the socket, a reset must not crash the agent.
    socket.on('error', () => undefined)
    const { http1, http2, renew } = this.#options
    if (socket.alpnProtocol === alpn.renew) {
      if (renew) renew(socket)
      else socket.destroy()
    } else if (isWire(socket.alpnProtocol)) this.#admit(socket, socket.alpnProtocol)
    else if (socket.alpnProtocol === 'h2') http2.emit('connection', socket)
    else http1.emit('connection', socket)
  }

  #admit(socket: TLSSocket, protocol: ProvenProtocol): void {
    const { cluster, admits, wire } = this.#options
    const proof = proofOf(socket, cluster)
    if ('refused' in proof) return this.#refuse(socket, protocol, proof.refused)
    const { member } = proof
    if (protocol !== alpn.peer && admits && !admits(member))
      return this.#refuse(socket, protocol, `member ${member} is not in the cluster`)
    const open = this.#members.get(member) ?? new Set()
    const counted = isTunnel(socket) ? 0 : [...open].filter((one) => !isTunnel(one)).length
    if (counted >= (this.#options.maxSocketsPerMember ?? 512))
      return this.#refuse(socket, protocol, `member ${member} has ${counted} connections open`)
    markAuthenticated(socket)
    this.#members.set(member, open.add(socket))
    socket.once('close', () => open.delete(socket))
    if (wire[protocol]) wire[protocol](socket, member)
    else socket.destroy()
  }

  #refuse(socket: TLSSocket, protocol: WireProtocol, reason: string): void {
    const remote = socket.remoteAddress ?? 'unknown'
    socket.destroy()
    // The peer keeps retrying, so log only when the reason changes.
    if (this.#refusals.get(remote) === reason) return
    if (this.#refusals.size > 1000) this.#refusals.clear()
    this.#refusals.set(remote, reason)
    this.#options.log.warn({ remote, protocol, reason }, 'rejected a connection from another agent')
  }
}

/**
 * The chain includes the CA, because a joining host knows only the CA's hash. The CA comes last, so that a client that
 * trusts only an older CA follows the cross-certificates first.
 */
export const secureContext = ({ ca, cert, key }: Credentials) =>
  ({ ca, cert: bundle(cert, certificatesIn(ca)[0] ?? ''), key, minVersion: 'TLSv1.3' }) as const

const proven: ReadonlySet<unknown> = new Set([alpn.raft, alpn.snapshot, alpn.peer, alpn.tunnel])
const isTunnel = (socket: TLSSocket) => socket.alpnProtocol === alpn.tunnel
const isWire = (name: unknown): name is ProvenProtocol => proven.has(name)
