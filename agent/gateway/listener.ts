import { once } from 'node:events'
import { type IncomingMessage, request, type ServerResponse } from 'node:http'
import { type AddressInfo, createServer as createTcp, type Server as TcpServer, type Socket } from 'node:net'
import type { Duplex, Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { SecureContextOptions } from 'node:tls'
import { MessageChannel } from 'node:worker_threads'
import type { InvocationEvent } from '../../contract/api/routes/gateway.ts'
import { limits, ProblemError } from '../../contract/index.ts'
import type { Gateway } from './gateway.ts'
import { isPortForward } from './headers.ts'
import type { PortForwards } from './port-forward.ts'
import type { PortHolder } from './port-holder.ts'
import type { SessionGateway } from './sessions/gateway.ts'
import { portOf } from './sessions/origins.ts'
import { sendPage } from './sessions/page.ts'
import { replayUpgrade } from './replay.ts'
import { HttpServer, type SiteCertificate, tlsServer } from './servers.ts'
import { PortStream } from './threads/port-stream.ts'
import { handleInTurn, PacedConnection, pacedTls } from '../net/paced-connection.ts'

const socketOptions = { pauseOnConnect: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 15_000 }

/** The connections that can wait during a restart. The kernel may allow fewer. */
const backlog = 4096

/** A request for `GatewayListener.invoke`. `path` is relative to the endpoint. */
interface InnerRequest {
  readonly method: string
  readonly path: string
  readonly contentType: string | undefined
  readonly body: string | Readable
}

/**
 * The gateway's ports: TLS for all clients, and plain HTTP on loopback for the demo. Their connections move to the
 * gateway's thread unread. Sessions and port forwards are served here.
 */
export class GatewayListener {
  readonly ports = { tls: 0, loopback: 0 }
  readonly sessions: SessionGateway
  readonly #gateway: Gateway
  readonly #forwards: PortForwards | undefined
  readonly #site: SiteCertificate
  readonly #http = new HttpServer(
    (request, response) => handleInTurn(request, response, () => this.#serveSession(request, response)),
    (request, socket) => this.#forward(request, socket),
  )
  readonly #servers: TcpServer[] = []
  /** The number of connections from each address, on both threads. */
  readonly #counts = new Map<string | undefined, number>()
  readonly #sockets = new Set<Socket>()
  readonly #sessionPorts = new Set<number>()
  /** The session origins of connections from `submarine port-forward`. */
  readonly #forwarded = new WeakMap<Duplex, number>()
  #holder: PortHolder | undefined
  #host = '127.0.0.1'
  /** `sentTo` is the thread that has this certificate. */
  #tls: { context: SecureContextOptions; accept: (socket: Socket) => void; sentTo?: object } | undefined
  #isClosing = false

  constructor(
    gateway: Gateway,
    sessions: SessionGateway,
    forwards?: PortForwards,
    site: SiteCertificate = async () => undefined,
  ) {
    this.sessions = sessions
    this.#gateway = gateway
    this.#forwards = forwards
    this.#site = site
    gateway.thread.offer({
      siteCertificate: site,
      isSession: (host) => sessions.hasHost(host),
      takeBack: (port, remoteAddress) =>
        this.#http.accept(new PacedConnection(Object.assign(new PortStream(port), { remoteAddress }))),
    })
  }

  async listen(
    host: string,
    port: number,
    context: SecureContextOptions,
    holder?: PortHolder,
  ): Promise<void> {
    this.#holder = holder
    this.#host = host
    this.reload(context)
    this.ports.tls = await this.#listen(port, true, (socket) => this.#handOver(socket, true))
  }

  async listenLoopback(port: number): Promise<void> {
    this.ports.loopback = await this.#listen(port, false, (socket) => this.#handOver(socket, false))
  }

  /** Opens the ports that active sessions need. A taken port is tried again later: another agent on this host may serve it. */
  listenForSessions(onError: (port: number, error: unknown) => void): void {
    for (const origin of this.#isClosing ? [] : this.sessions.origins())
      for (const isEncrypted of this.ports.loopback ? [!!this.#tls, false] : [!!this.#tls]) {
        const port = portOf(origin, isEncrypted)
        if (this.#sessionPorts.has(port)) continue
        this.#sessionPorts.add(port)
        this.#listen(port, isEncrypted, (socket) => this.#acceptSession(socket, isEncrypted)).catch(
          (error: unknown) => {
            onError(port, error)
            setTimeout(() => this.#sessionPorts.delete(port), 30_000).unref()
          },
        )
      }
  }

  /** Uses a renewed certificate for new connections. */
  reload(context: SecureContextOptions): void {
    this.#tls = { context, accept: pacedTls(tlsServer(context, this.#site, this.#http)) }
  }

  /** Opens a connection to the gateway within this process. */
  connect(isEncrypted = false): Duplex {
    const { port1, port2 } = new MessageChannel()
    const thread = this.#gateway.thread.open()
    if (thread) thread.tell('serveApi', port2, isEncrypted)
    else port2.close()
    return new PortStream(port1)
  }

  /** Takes over an upgrade request that arrived on the API's port. */
  upgrade(request: IncomingMessage, stream: Duplex, head: Buffer): void {
    // Each server that the socket passes through adds its listeners.
    const socket = stream.setMaxListeners(30).on('error', () => undefined) as Socket
    if (!this.#keep(socket)) return
    socket.unshift(head)
    if (isPortForward(request)) this.#forward(request, socket)
    else replayUpgrade(request, socket, this.connect('encrypted' in socket))
  }

  /** Sends a request through the gateway within this process. Throws ProblemError if the response breaks off. */
  async *invoke(
    token: string,
    endpoint: string,
    { method, path, contentType, body }: InnerRequest,
    signal: AbortSignal,
  ): AsyncGenerator<InvocationEvent> {
    const near = this.connect()
    const headers = {
      authorization: `Bearer ${token}`,
      ...(contentType && { 'content-type': contentType }),
      ...(body && typeof body === 'string' && { 'content-length': Buffer.byteLength(body) }),
    }
    const sent = request({
      method,
      path: `/endpoints/${endpoint}${path}`,
      headers,
      signal,
      createConnection: () => near,
    })
    sent.on('error', () => undefined)
    if (typeof body === 'string') sent.end(body)
    else body.pipe(sent)
    try {
      const [answer] = (await once(sent, 'response')) as [IncomingMessage]
      yield {
        type: 'response',
        status: answer.statusCode ?? 0,
        content_type: answer.headers['content-type'] ?? null,
      }
      for await (const text of answer.setEncoding('utf8')) yield { type: 'text', text: text as string }
    } catch (cause) {
      throw new ProblemError('node_unreachable', 'The response ended early.', { cause, hint: 'Try again.' })
    } finally {
      near.destroy()
      // A browser reads the response only after it has sent everything.
      if (typeof body !== 'string') body.unpipe().resume()
    }
  }

  /** Stops listening, and gives the requests in flight `graceMs` to finish. */
  async close(graceMs = 20_000): Promise<void> {
    this.#isClosing = true
    await this.#holder?.flush()
    for (const server of this.#servers) server.close()
    const { thread } = this.#gateway
    await Promise.all([thread.drain(graceMs), this.#http.drain(graceMs, () => this.#sockets.size > 0)])
    await Promise.race([this.#gateway.close(), delay(Math.min(graceMs, 100))])
    await thread.catchUp()
    await thread.close()
    this.#http.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  /** Plain HTTP is served only on loopback. */
  async #listen(port: number, isEncrypted: boolean, accept: (socket: Socket) => void): Promise<number> {
    const server = createTcp(socketOptions, accept)
    const host = isEncrypted ? this.#host : '127.0.0.1'
    const name = `${isEncrypted ? 'https' : 'http'}://${host}:${port}`
    await once(server.listen(this.#holder?.take(name) ?? { port, host }, backlog), 'listening')
    this.#servers.push(server)
    this.#holder?.hold(name, server)
    // A failed accept, as when file descriptors run out, must not crash the agent.
    return (server.on('error', () => undefined).address() as AddressInfo).port
  }

  /** Counts a connection and returns the function that releases it. Closes it instead if its address has too many. */
  #count(socket: Socket): (() => void) | undefined {
    const address = socket.remoteAddress
    const open = () => this.#counts.get(address) ?? 0
    if (socket.destroyed || open() >= limits.gatewayConnectionsPerAddress) return void socket.destroy()
    this.#counts.set(address, open() + 1)
    return () => void (open() > 1 ? this.#counts.set(address, open() - 1) : this.#counts.delete(address))
  }

  #handOver(socket: Socket, isEncrypted: boolean): void {
    const thread = this.#gateway.thread.open()
    const release = thread && this.#count(socket)
    if (!release) return void socket.destroy()
    if (this.#tls && this.#tls.sentTo !== thread) {
      thread.tell('setCertificate', this.#tls.context)
      this.#tls.sentTo = thread
    }
    void thread
      .ask('serve', socket, isEncrypted)
      .catch(() => socket.destroy())
      .finally(release)
  }

  /** Tracks a connection that stays on this thread. Returns false if it was closed instead. */
  #keep(socket: Socket): boolean {
    const release = this.#count(socket)
    if (release) this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket) && release()))
    return !!release
  }

  #acceptSession(socket: Socket, isEncrypted: boolean): void {
    if (!this.#keep(socket)) return
    if (isEncrypted) this.#tls?.accept(socket)
    else this.#http.accept(new PacedConnection(socket))
  }

  #serveSession(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request
    const via = {
      isSessionPort: this.#sessionPorts.has(socket.localPort ?? 0),
      forwarded: this.#forwarded.get(socket),
    }
    if (!this.sessions.handle(request, response, via))
      sendPage(response, 404, 'No session has this address. Open the session from the console again.')
  }

  #forward(request: IncomingMessage, socket: Socket): void {
    if (!this.#forwards || this.#forwarded.has(socket)) return void socket.destroy()
    void this.#forwards.handle(request, socket, (origin) => {
      this.#forwarded.set(socket, origin)
      this.#http.accept(socket)
    })
  }
}
