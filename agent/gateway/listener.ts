import { once } from 'node:events'
import { createServer, type IncomingMessage, request, type Server, ServerResponse } from 'node:http'
import { type AddressInfo, createServer as createTcp, type Server as TcpServer, type Socket } from 'node:net'
import { type Duplex, duplexPair, type Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import { createSecureContext, type TLSSocketOptions } from 'node:tls'
import type { InvocationEvent } from '../../contract/api/routes/gateway.ts'
import { limits, ProblemError } from '../../contract/index.ts'
import type { Gateway } from './gateway.ts'
import { isWebSocket } from './headers.ts'
import { acceptTls } from './paced-tls.ts'
import { pace, paceRequests } from './pacing.ts'
import { inTurn } from './turns.ts'
import { isPortForward, type PortForwards } from './port-forward.ts'
import type { PortHolder } from './port-holder.ts'
import type { SessionGateway } from './sessions/gateway.ts'
import { portOf } from './sessions/origins.ts'

const socketOptions = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 15_000 }
/** `requestTimeout` limits only how long a request takes to arrive. */
const timeouts = { headersTimeout: 20_000, requestTimeout: 300_000, keepAliveTimeout: 75_000 }

/** The connections that can wait during a restart. The kernel may allow fewer. */
const backlog = 4096
/** A busy client reuses its connection within this time. It is then told to reconnect, instead of being cut off. */
const lingerMs = 1000

/** A request for `GatewayListener.invoke`. `path` is relative to the endpoint. */
interface InnerRequest {
  readonly method: string
  readonly path: string
  readonly contentType: string | undefined
  readonly body: string | Readable
}

export const isUpgrade = (request: IncomingMessage): boolean => isWebSocket(request) || isPortForward(request)

/** The gateway's ports: TLS for all clients, and plain HTTP on loopback for the demo. */
export class GatewayListener {
  readonly ports = { tls: 0, loopback: 0 }
  readonly sessions: SessionGateway
  readonly #gateway: Gateway
  readonly #http: Server
  readonly #servers: TcpServer[] = []
  readonly #sockets = new Map<string | undefined, Set<Socket>>()
  readonly #pipelining = new WeakSet<Socket>()
  readonly #sessionPorts = new Set<number>()
  /** Connections from the console's origin, which must never serve a session. */
  readonly #fromApi = new WeakSet<Duplex>()
  /** The session origins of connections from `submarine port-forward`. */
  readonly #forwarded = new WeakMap<Duplex, number>()
  /** The requests that a planned stop waits for. */
  readonly #inProgress = new Set<ServerResponse>()
  #lastEndedAt = -Infinity
  #holder: PortHolder | undefined
  #host = ''
  #tls: TLSSocketOptions | undefined
  #isClosing = false

  constructor(gateway: Gateway, sessions: SessionGateway, forwards?: PortForwards) {
    this.sessions = sessions
    this.#gateway = gateway
    const options = { ...timeouts, connectionsCheckingInterval: 5000, shouldUpgradeCallback: isUpgrade }
    this.#http = createServer(options, (request, response) => this.#request(request, response))
    this.#http.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) =>
      forwards && isPortForward(request) && !this.#forwarded.has(socket)
        ? void forwards.handle(request, socket, head, (origin) => {
            this.#fromApi.delete(socket)
            this.#forwarded.set(socket.setMaxListeners(30), origin)
            this.#http.emit('connection', socket)
            paceRequests(socket)
          })
        : this.#upgrade(request, socket, head),
    )
  }

  async listen(host: string, port: number, context: TLSSocketOptions, holder?: PortHolder): Promise<void> {
    this.#holder = holder
    this.#host = host
    this.reload(context)
    this.ports.tls = await this.#listen(port, true)
  }

  async listenLoopback(port: number): Promise<void> {
    this.ports.loopback = await this.#listen(port)
  }

  /** Opens the ports that active sessions need. A taken port is tried again later: another agent on this host may serve it. */
  listenForSessions(onError: (port: number, error: unknown) => void): void {
    for (const origin of this.#isClosing ? [] : this.sessions.origins())
      for (const isTls of this.ports.loopback ? [!!this.#tls, false] : [!!this.#tls]) {
        const port = portOf(origin, isTls)
        if (this.#sessionPorts.has(port)) continue
        this.#sessionPorts.add(port)
        this.#listen(port, isTls).catch((error: unknown) => {
          onError(port, error)
          setTimeout(() => this.#sessionPorts.delete(port), 30_000).unref()
        })
      }
  }

  /** Uses a renewed certificate for new connections. */
  reload(context: TLSSocketOptions): void {
    const secureContext = createSecureContext({ ...context, honorCipherOrder: true })
    this.#tls = { secureContext, SNICallback: context.SNICallback }
  }

  /** Opens a connection to the gateway within this process. */
  connect(): Duplex {
    const [near, far] = duplexPair()
    near.once('close', () => far.destroy())
    this.#fromApi.add(far.once('close', () => near.push(null)))
    this.#http.emit('connection', far)
    return near
  }

  /** Takes over an upgrade request that arrived on the API's port. */
  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    // Each server that the socket passes through adds its listeners.
    this.#fromApi.add(socket.setMaxListeners(30))
    this.#track(pace(socket as Socket))
    if (!socket.destroyed) this.#http.emit('upgrade', request, socket, head)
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
    for (const response of this.#inProgress) response.shouldKeepAlive = false
    const began = performance.now()
    const mayBeReused = () =>
      this.#sockets.size > 0 && performance.now() < Math.max(began, this.#lastEndedAt) + lingerMs
    while ((this.#inProgress.size || mayBeReused()) && performance.now() < began + graceMs) await delay(20)
    await Promise.race([this.#gateway.close(), delay(Math.min(graceMs, 100))])
    this.#http.close()
    this.#http.closeAllConnections()
    for (const sockets of this.#sockets.values()) for (const socket of sockets) socket.destroy()
  }

  /** Without TLS, it listens on loopback. */
  async #listen(port: number, isTls = false): Promise<number> {
    const accept = (socket: Socket) => void this.#http.emit('connection', socket)
    const server = createTcp(socketOptions, (socket) => {
      this.#track(socket)
      if (socket.destroyed) return
      if (isTls) return acceptTls(socket, this.#tls ?? {}, accept)
      accept(socket)
      paceRequests(socket)
    })
    const host = isTls ? this.#host : '127.0.0.1'
    const name = `${isTls ? 'https' : 'http'}://${host}:${port}`
    await once(server.listen(this.#holder?.take(name) ?? { port, host }, backlog), 'listening')
    this.#servers.push(server)
    this.#holder?.hold(name, server)
    // Node enforces `timeouts` from this event on. The HTTP server itself never listens.
    this.#http.emit('listening')
    // A failed accept, as when file descriptors run out, must not crash the agent.
    return (server.on('error', () => undefined).address() as AddressInfo).port
  }

  #track(socket: Socket): void {
    const address = socket.remoteAddress
    const open = this.#sockets.get(address) ?? new Set()
    if (open.size >= limits.gatewayConnectionsPerAddress) return void socket.destroy()
    this.#sockets.set(address, open.add(socket))
    socket.once('close', () => open.delete(socket) && !open.size && this.#sockets.delete(address))
  }

  #handle(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request
    const via = {
      isSessionPort: this.#sessionPorts.has(socket.localPort ?? 0),
      forwarded: this.#forwarded.get(socket),
    }
    if (this.#fromApi.has(socket) || !this.sessions.handle(request, response, via))
      this.#gateway.handle(request, response)
  }

  /** One request may wait behind another on a connection. More would pile up in memory. */
  #request(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request
    if (socket.destroyed) return
    if (this.#isClosing) response.shouldKeepAlive = false
    // The API's port stays open, so its requests could otherwise keep the stop waiting.
    if (response.socket && !(this.#isClosing && this.#fromApi.has(socket))) {
      this.#inProgress.add(response)
      response.once('close', () => {
        this.#inProgress.delete(response)
        this.#lastEndedAt = performance.now()
      })
    }
    if (response.socket) return this.#handle(request, response)
    if (this.#pipelining.has(socket)) return void socket.destroy()
    this.#pipelining.add(socket)
    response.once('socket', () => {
      this.#pipelining.delete(socket)
      inTurn(() => this.#request(request, response))
    })
  }

  /** Node leaves the socket of a WebSocket handshake to us. With a response object, it takes the usual path. */
  #upgrade(request: IncomingMessage, socket: Socket, head: Buffer): void {
    const response = new ServerResponse(request)
    socket.on('error', () => undefined).unshift(head)
    try {
      response.assignSocket(socket)
    } catch {
      // The handshake was pipelined behind another request.
      return void socket.destroy()
    }
    response.shouldKeepAlive = false
    response.once('finish', () => socket.destroySoon())
    socket.once('end', () => socket.destroySoon()).on('drain', () => response.emit('drain'))
    this.#handle(request, response)
  }
}
